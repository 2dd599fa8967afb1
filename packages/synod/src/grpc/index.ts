/**
 * HTTP/2 (RFC 9113), HPACK (RFC 7541) and gRPC for clients and servers, directly on Node.js sockets. It uses no
 * library, because these protocols determine the server's speed, and every library costs several times as much per
 * request.
 *
 * Four things make it fast. All frames from one read are handled in one loop, and all responses from one tick leave in
 * one write. A repeated header block is recognized by its bytes. A response's two header blocks are constants. A call
 * is one plain object, with no promise, closure or event emitter.
 *
 * @module
 */
export { serve } from './server/server.ts'
export type { ConnectionQuota, GrpcServer, ServeOptions } from './server/server-api.ts'
export type { ServerTls } from './server/secure-listener.ts'
export { defaultLimits } from './limits.ts'
export type { Limits } from './limits.ts'
export { MemoryBudget } from './server/memory-budget.ts'
export type { MemoryAccount, MemoryBudgetOptions, MemoryClaim } from './server/memory-budget.ts'
export type { PageRequest, Pages } from './server/page-request.ts'
export type { Route, StreamRoute, UnaryRoute } from './server/routes.ts'
export type { StreamHandler, Streaming, Unary } from './server/handler.ts'
export { MethodCounts } from './counters.ts'
export type { MethodCounters, ServerCounters } from './counters.ts'
export type { LimitName } from './limit-names.ts'
export { addressOf, certificateNameOf } from './server/address.ts'
export { Code, decodeTimeout } from './status.ts'
export { connect } from './client/client.ts'
export { startTimeout, withResolvers } from '../platform/index.ts'
export type { ChannelOptions, GrpcChannel } from './client/channel.ts'
export type { ChannelTls } from './client/client.ts'
export { GrpcError } from './client/outgoing.ts'
export type { CallOptions, UnaryOptions } from './client/outgoing.ts'
export type { ClientStream, ClientStreamHandler } from './client/outgoing-stream.ts'
