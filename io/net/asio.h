// Include Boost.Asio only through this header. Boost 1.74 uses std::exchange without including
// <utility>, which g++ 12 in C++20 mode does not include transitively.
#pragma once

#include <utility>

#include <boost/asio.hpp>
