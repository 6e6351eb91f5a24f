// Defines main() for every test program.
#define DOCTEST_CONFIG_IMPLEMENT
#include <doctest/doctest.h>

#include "core/base/assert.h"

int main(int argc, char** argv) {
  vordb::slow_assertions_enabled = true;
  return doctest::Context(argc, argv).run();
}
