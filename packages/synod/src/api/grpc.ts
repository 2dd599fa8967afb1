/**
 * A gRPC server and client for Node.js, with their own HTTP/2 implementation.
 *
 * ```ts
 * const echo = { unary: (call: Unary, request: Uint8Array) => call.respond(request) }
 * const server = serve({ routes: new Map([['/example.Echo/Echo', echo]]), log })
 * const { port } = await server.listen('127.0.0.1', 0)
 *
 * const channel = connect('127.0.0.1', port)
 * const response = await channel.unary('/example.Echo/Echo', new Uint8Array([1, 2, 3]), { timeout: 1000 })
 * channel.close()
 * await server.drain(5000)
 * ```
 *
 * A streaming route receives each message as it arrives:
 *
 * ```ts
 * const echoes = {
 *   stream: (call: Streaming) => ({ message: (sent: Uint8Array) => call.send(sent), halfClosed: () => call.end() }),
 * }
 * ```
 *
 * @module
 */
export type { ChannelOptions, GrpcChannel } from '../grpc/client/channel.ts'
export { connect, type ChannelTls } from '../grpc/client/client.ts'
export type { ClientStream, ClientStreamHandler } from '../grpc/client/outgoing-stream.ts'
export { GrpcError, type CallOptions, type UnaryOptions } from '../grpc/client/outgoing.ts'
export { defaultLimits, type Limits } from '../grpc/limits.ts'
export type { StreamHandler, Streaming, Unary } from '../grpc/server/handler.ts'
export type { PageInParts, PageRequest, Pages } from '../grpc/server/page-request.ts'
export type { Route, StreamRoute, UnaryRoute } from '../grpc/server/routes.ts'
export type { ServerTls } from '../grpc/server/secure-listener.ts'
export type { GrpcServer, ServeOptions } from '../grpc/server/server-api.ts'
export { serve } from '../grpc/server/server.ts'
export { Code } from '../grpc/status.ts'

// Deprecated names that earlier releases exported.
export * from './legacy/grpc.ts'
