// Generated validators for the field constraints declared in the schema (proto/options.proto). They
// are about ten times faster than the reflection-based core/schema/constraint_checker.h, but do not
// report which rule is violated. The build generates them with core/schema/rule_compiler_main.cc.
#pragma once

namespace vordb {

namespace pb {
class CausalToken;
class PeerMessage;
class Request;
}  // namespace pb

bool satisfies_rules(const pb::CausalToken& message);
// Also returns false if the message has unknown fields.
bool satisfies_rules(const pb::PeerMessage& message);
bool satisfies_rules(const pb::Request& message);

}  // namespace vordb
