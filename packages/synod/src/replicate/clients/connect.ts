import { anObject, anyValue, aPositiveNumber, aString, checkOptions } from '../../core/index.ts'
import type { Logger, Rules } from '../../core/index.ts'
import type { ClientApi, Declares } from '../../machine/index.ts'
import { guardedLogger } from '../../runtime/guarded-logger.ts'
import { standardErrorLogger } from '../../runtime/standard-error-logger.ts'
import { certificatesIn, type MemberTls, type TlsFiles } from '../../runtime/member-tls.ts'
import { deriveKeys, secretsIn } from '../../runtime/tls/secrets.ts'
import { checkCall, commandRules, queryRules, subscribeRules } from '../calls/call-options.ts'
import type { Commands, Queries } from '../calls/calls.ts'
import type { Emitted, SubscribeOptions } from '../streams/subscriptions.ts'
import { checkAddress, clientCredentials } from './calling/dial.ts'
import { Dispatcher } from './calling/dispatcher.ts'
import { commandIntent, methodProxy, queryIntent } from './calling/method-proxy.ts'
import type { RouterOptions } from './calling/router.ts'
import { RemoteSubscriptions } from './calling/subscription.ts'
import type { Transport } from './calling/transport.ts'
import { readClientKeys, type ClientSigning } from './vouched/keys.ts'
import { VouchedClient } from './vouched/vouched-client.ts'

/** Options for `connect`. */
export interface ConnectOptions {
  /**
   * The members' `clients.secret`. Required if they have `secret`. Several, as an array or separated by commas, are
   * tried in order. An undefined or empty value is an error.
   */
  readonly secret?: string | readonly string[] | undefined
  /** This client's certificate and private key, and the cluster's CA. Required if the members have `tls`. */
  readonly tls?: MemberTls | undefined
  /** Like `tls`, but with the paths of the files, which are reloaded when they change. */
  readonly tlsFiles?: TlsFiles | undefined
  /** Receives messages about reloaded certificates, for example `console`. By default, warnings and errors go to standard error. */
  readonly log?: Logger | undefined
  /**
   * How long a call waits for its outcome, including all retries, in milliseconds. The default is 30 seconds, but only
   * 3 seconds if the client has never reached a member.
   */
  readonly timeout?: number | undefined
  /** The ID of the cluster. Members of other clusters are refused. Default: that of the first members that respond. */
  readonly cluster?: string | undefined
  /**
   * With `pbft`, makes the client trust no single member. The client signs its commands, and asks all members. If `f`
   * members may be faulty, it accepts a result only when more than `f` have signed that result. Such a client needs
   * every member's address, and cannot use idempotency keys.
   */
  readonly signing?: ClientSigning | undefined
}

/** A client of a replicated machine. `connect` returns it. */
export interface MachineClient<Machine extends Declares> extends AsyncDisposable {
  /**
   * The machine's commands, except the internal ones. A call is retried through failovers, and applied at most once.
   * It throws `Rejected` if it was not applied and never will be, and `Unknown` if it may have been or may still be.
   */
  readonly commands: Commands<ClientApi<Machine>>
  /** The machine's queries, except the internal ones. A call is retried through failovers, and throws `Rejected`. */
  readonly queries: Queries<ClientApi<Machine>>
  /**
   * Yields the events that commands emit, in order and each once. It resumes by itself after a lost connection, and
   * ends when its signal is aborted or the client is closed. Throws `Rejected` if the next event is no longer kept.
   */
  subscribe(options?: SubscribeOptions): AsyncIterableIterator<Emitted<ClientApi<Machine>['event']>>
  /** Ends the subscriptions, fails the unfinished calls, and disconnects. A process can also exit without it. */
  close(): Promise<void>
}

const connectRules: Rules<ConnectOptions> = {
  secret: anyValue,
  tls: anObject,
  tlsFiles: anObject,
  log: anObject,
  timeout: aPositiveNumber,
  cluster: aString,
  signing: anObject,
}

/**
 * Returns a client for a process that is not a member. Pass the machine's type: `connect<typeof machine>(addresses)`.
 * Each address is `host:port`, and leads to a member's `clients.listen`, directly or through a TCP load balancer.
 *
 * The client connects at its first call. It keeps the process alive only while it has calls or subscriptions. Throws a
 * `TypeError` if the arguments are invalid.
 */
export function connect<Machine extends Declares>(
  addresses: readonly string[],
  options: ConnectOptions = {},
): MachineClient<Machine> {
  checkArguments(addresses, options)

  // Without certificates, `certificates` and `credentials` are undefined.
  const certificates = certificatesIn(options)
  const credentials = certificates && clientCredentials(certificates, guardedLogger(options.log ?? standardErrorLogger))
  const transport = createTransport(addresses, options, presharedKeys(options) ?? credentials?.context)
  // Reload the certificate files whenever they change.
  credentials?.watch()

  const subscriptions = new RemoteSubscriptions(transport)
  const close = async (): Promise<void> => {
    subscriptions.close()
    transport.close()
    credentials?.close()
  }

  const client = {
    commands: methodProxy(transport, commandRules, commandIntent),
    queries: methodProxy(transport, queryRules, queryIntent),
    subscribe: (callOptions: SubscribeOptions = {}) => {
      checkCall('subscribe', callOptions, subscribeRules)
      return subscriptions.from(callOptions)
    },
    close,
    [Symbol.asyncDispose]: close,
  }
  return client as MachineClient<Machine>
}

function checkArguments(addresses: readonly string[], options: ConnectOptions): void {
  if (!Array.isArray(addresses) || addresses.length === 0)
    throw new TypeError("connect needs an array of addresses, such as ['localhost:8001']")
  for (const address of addresses) checkAddress('connect', address)
  checkOptions('connect', options, connectRules)

  if (!('secret' in options)) return
  if ((options.tls ?? options.tlsFiles) !== undefined)
    throw new TypeError('`secret` replaces certificates: pass either it, or `tls` or `tlsFiles`')
  if (options.signing !== undefined)
    throw new TypeError('secret: `signing` is for pbft, whose members have no secret: remove `secret`, and use `tls`')
}

/** Returns what provides the keys of the client's secret, if it has one. */
function presharedKeys(options: ConnectOptions): RouterOptions['tls'] {
  const secrets = secretsIn(options)
  if (secrets === undefined) return undefined

  const keys = deriveKeys(secrets, 'client')
  return () => ({ keys })
}

/**
 * Creates what carries the calls. A `Dispatcher` sends each call to one member, and trusts its response. With
 * `signing`, a `VouchedClient` asks all members instead.
 */
function createTransport(
  addresses: readonly string[],
  { cluster, timeout, signing }: ConnectOptions,
  tls: RouterOptions['tls'],
): Transport {
  // A random ID, by which the members recognize this client on all its connections.
  const client = Buffer.from(crypto.getRandomValues(new Uint8Array(12))).toString('base64url')
  const options = { addresses: [...addresses], tls, client, cluster, firstContactMs: timeout ?? 3000 }
  const callTimeout = timeout ?? 30_000

  if (signing === undefined) return new Dispatcher(options, callTimeout)
  return new VouchedClient(options, readClientKeys(signing, addresses), callTimeout)
}
