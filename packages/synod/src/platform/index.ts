/** Safe wrappers for Node.js APIs that have pitfalls. Every module that opens sockets or sets timers uses them. */
export { keepAlive } from './keep-alive.ts'
export { lookupName } from './name-lookup.ts'
export { limitIdleTime, longestDelay, startInterval, startTimeout } from './timeout.ts'
export {
  checkServerName,
  clientAddressOf,
  hasDnsName,
  lastCommonName,
  secureContextOf,
  setServerCertificates,
  verifiedCertificate,
} from './tls.ts'
export { type Resolvers, withResolvers } from './with-resolvers.ts'
