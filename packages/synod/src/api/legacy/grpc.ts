// Names that `synod/grpc` exported in an earlier release, and that have since been renamed or retired. ../grpc.ts re-
// exports them, so that existing programs keep working.

export { /** @deprecated Internal, with no public replacement. */ MethodCounts } from '../../grpc/counters.ts'
export { /** @deprecated Internal, with no public replacement. */ type LimitName } from '../../grpc/counters.ts'
export { /** @deprecated Internal, with no public replacement. */ type MethodCounters } from '../../grpc/counters.ts'
export { /** @deprecated Internal. Derive the type from `GrpcServer`. */ type ServerCounters } from '../../grpc/counters.ts'
export { /** @deprecated Internal, with no public replacement. */ addressOf } from '../../grpc/server/address.ts'
export { /** @deprecated Internal, with no public replacement. */ certificateNameOf } from '../../grpc/server/address.ts'
export { /** @deprecated Internal. Derive the type from `ServeOptions`. */ type ConnectionQuota } from '../../grpc/server/server.ts'
export { /** @deprecated Use `setTimeout`. */ startTimeout } from '../../platform/timeout.ts'
