// Include Boost.Asio only through this header. Boost 1.74 uses std::exchange without including
// <utility>, which the standard library does not include transitively.
#pragma once

#include <utility>

#include <boost/asio.hpp>
