import { Rejected } from '../../core/index.ts'
import { silent } from '../../runtime/guarded-logger.ts'
import type { MemberTls } from '../../runtime/member-tls.ts'
import { deriveKeys } from '../../runtime/tls/secrets.ts'
import { closable } from '../streams/closable.ts'
import { clientCredentials, type ClientSecurity } from './calling/dial.ts'
import { Link } from './calling/link.ts'
import { writeValue } from '../base/message-values.ts'
import type { MemberStatus } from './messages.ts'
import { stream } from './calling/stream.ts'

/** An administrator's connection to one member. Calls are not retried, and throw `Rejected` or `Unknown`. */
export interface AdminConnection {
  /** The ID of the member's cluster. */
  readonly cluster: string
  /** What the member has last reported about itself and its cluster. */
  readonly status: MemberStatus
  /** Runs the administrative operation with this name, and returns its result. */
  call(name: string, input?: unknown): Promise<unknown>
  /** Runs an operation that returns a series of items. Leaving the loop over them cancels the operation. */
  stream(name: string, input?: unknown): AsyncIterable<unknown>
  close(): void
}

interface AdminOptions {
  /** The members' secrets, in place of `tls`. A clients' secret connects too, but its calls are denied. */
  readonly secrets?: readonly string[] | undefined
  /** With TLS, only the holder of a member's certificate may administer the cluster. */
  readonly tls?: MemberTls | undefined
  /**
   * How long the member may stay silent, in milliseconds. A call may take longer, as long as the member answers pings.
   */
  readonly timeout?: number | undefined
}

/** Connects to a member's client address. Throws `Rejected`. */
export async function connectAdmin(address: string, options: AdminOptions = {}): Promise<AdminConnection> {
  const link = await openLink(address, options)

  return {
    cluster: link.cluster,
    get status() {
      return link.status
    },
    call: async (name, input) =>
      new Promise((resolve, reject) => {
        link.request({ type: 'admin', name }, writeValue(input, 'input'), { result: resolve, failed: reject })
      }),
    stream: (name, input) => {
      // The caller has no signal to pass. `closable` provides its own, and aborts it when the caller stops iterating.
      const callerSignal = undefined
      return closable(callerSignal, (signal) =>
        stream(link, { type: 'admin', name }, writeValue(input, 'input'), signal),
      )
    },
    close: () => link.close('the client was closed'),
  }
}

/** Resolves once the member has accepted the connection with its welcome message. */
function openLink(address: string, options: AdminOptions): Promise<Link> {
  return new Promise<Link>((resolve, reject) => {
    const link: Link = new Link({
      address,
      tls: securityOf(options),
      client: 'admin',
      silenceMs: options.timeout ?? 5000,
      welcomed: () => resolve(link),
      // If the connection ends after the welcome, the promise is already resolved. The calls then fail by themselves.
      ended: (_link, { kind, reason }) => {
        const code = kind === 'denied' ? kind : 'unreachable'
        reject(new Rejected(`cannot connect to ${address}: ${reason}`, { code }))
      },
    })
  })
}

function securityOf({ secrets, tls }: AdminOptions): ClientSecurity | undefined {
  if (secrets === undefined) return tls && clientCredentials(tls, silent).context()

  // A secret does not show whose it is. Trying both roles lets the member say why a clients' secret is not enough.
  return { keys: [...deriveKeys(secrets, 'member'), ...deriveKeys(secrets, 'client')] }
}
