/**
 * Runs a Synod member, which serves the etcd API, inside your own process. This package also has the `synod` command.
 *
 * ```ts
 * const server = await startServer(resolveConfig(options), log)   // opens the data directory, then serves clients
 * console.log(server.clientUrls)
 * await server.stop(5000)                                         // hands over leadership, waits up to 5 s
 * ```
 *
 * `packages/server/README.md` has a complete example, with the required options and a logger.
 *
 * @module
 */
export { resolveConfig } from '../config/resolve-config.ts'
export type { ServerConfig } from '../config/server-config.ts'
export type { StartOptions } from '../config/start-settings.ts'
export { startServer, type RunningServer } from '../member/server.ts'
