// The deprecated exports of `synod/grpc`. An earlier release exported each of these names, which has since been renamed
// or made internal. Removing a name would break the programs that import it, so the entry point (../grpc.ts) re-exports
// this file.
//
// Each deprecation comment names the replacement, if any. It stands inside the braces, to apply only to this import
// path, and not to Synod's own use of the same code.

export { /** @deprecated Internal, with no public replacement. */ MethodCounts } from '../../grpc/counters.ts'
export { /** @deprecated Internal, with no public replacement. */ type LimitName } from '../../grpc/limit-names.ts'
export { /** @deprecated Internal, with no public replacement. */ type MethodCounters } from '../../grpc/counters.ts'
export { /** @deprecated Internal. Derive the type from `GrpcServer`. */ type ServerCounters } from '../../grpc/counters.ts'
export { /** @deprecated Internal, with no public replacement. */ addressOf } from '../../grpc/server/address.ts'
export { /** @deprecated Internal, with no public replacement. */ certificateNameOf } from '../../grpc/server/address.ts'
export { /** @deprecated Internal. Derive the type from `ServeOptions`. */ type ConnectionQuota } from '../../grpc/server/server-api.ts'
export { /** @deprecated Use `setTimeout`. */ startTimeout } from '../../platform/timeout.ts'
