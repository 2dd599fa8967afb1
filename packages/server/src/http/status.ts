/** The HTTP statuses of gRPC's codes, by number, as in google/rpc/code.proto. */
const statuses: readonly number[] = [
  200, // OK
  499, // cancelled: the client has closed the request
  500, // unknown
  400, // invalid argument
  504, // deadline exceeded
  404, // not found
  409, // already exists
  403, // permission denied
  429, // resource exhausted
  400, // failed precondition
  409, // aborted
  400, // out of range
  501, // unimplemented
  500, // internal
  503, // unavailable
  500, // data loss
  401, // unauthenticated
]

/** The HTTP status for a gRPC status code. */
export function statusOf(grpcCode: number): number {
  return statuses[grpcCode] ?? 500
}
