# vordb-proofs compiles the sources of core/crdt with symbolic numbers. properties/proofs comes first on
# the include path, so that its core/crdt/number.h replaces the production header. For that reason the
# program must not link vordb_core.
function(vordb_proofs)
  set(prover properties/proofs/prover.cc)
  add_library(vordb_prover STATIC ${prover})
  target_include_directories(vordb_prover PUBLIC "${CMAKE_SOURCE_DIR}")
  target_link_libraries(vordb_prover PUBLIC z3::z3 PRIVATE vordb_flags)

  vordb_sources(crdt core/crdt)
  vordb_sources(laws properties/proofs)
  list(REMOVE_ITEM laws ${prover})
  add_executable(vordb-proofs ${crdt} core/base/assert.cc ${laws} properties/proofs/proofs_main.cc)
  target_include_directories(vordb-proofs BEFORE PRIVATE
    "${CMAKE_SOURCE_DIR}/properties/proofs" "${CMAKE_SOURCE_DIR}")
  target_link_libraries(vordb-proofs PRIVATE vordb_flags vordb_prover vordb_version CLI11::CLI11
                        nlohmann_json::nlohmann_json absl::inlined_vector)
  vordb_skip_optimization(vordb-proofs)  # Z3 dominates the run time
  # A unity group is a property of the source, so vordb_combine_sources() would also regroup vordb_core.
  set_target_properties(vordb-proofs PROPERTIES UNITY_BUILD_BATCH_SIZE 0)
endfunction()
