import { Client } from './client.ts'
import { Cluster } from './cluster/cluster.ts'
import { endpointOf } from './cluster/endpoint.ts'
import { checkConnect } from './option-checks.ts'
import type { ConnectOptions } from './options.ts'

const defaultTimeoutMs = 10_000

/**
 * Creates a client for a Synod or etcd cluster. No connection is opened until the first call.
 *
 * `endpoints` is an array or a comma-separated string of members' addresses, each written as `host:port`,
 * `http://host:port` or `https://host:port`. Throws a `TypeError` if an endpoint or an option is invalid. An
 * unknown option causes a process warning.
 */
export function connect(endpoints: string | readonly string[], options: ConnectOptions = {}): Client {
  checkConnect(options)
  const { timeout = defaultTimeoutMs, tls, user, namespace = '' } = options
  if (typeof endpoints !== 'string' && !Array.isArray(endpoints))
    throw new TypeError(`endpoints must be a "host:port" string or an array of them, but got ${String(endpoints)}`)

  const addresses = typeof endpoints === 'string' ? endpoints.split(',') : endpoints
  const defaultScheme = tls === undefined ? 'http' : 'https'
  const parsed = addresses.map((address) => endpointOf(address, defaultScheme))
  if (parsed.length === 0) throw new TypeError('at least one endpoint is required')

  const plaintextEndpoint = tls === undefined ? undefined : parsed.find(({ secure }) => !secure)
  if (plaintextEndpoint !== undefined)
    throw new TypeError(`${plaintextEndpoint.url} is a plaintext endpoint, but the tls option is set: use https://`)

  return new Client(new Cluster({ endpoints: parsed, tls, user, timeout }), namespace)
}
