import { Rejected } from '../../core/index.ts'
import { silent } from '../../runtime/guarded-logger.ts'
import type { MemberTls } from '../../runtime/member-addresses.ts'
import { closable } from '../streams/closable.ts'
import { clientCredentials } from './dial.ts'
import { Link } from './link.ts'
import { writeValue, type MemberStatus } from './messages.ts'
import { stream } from './stream.ts'

/** An administrator's connection to one member. Calls are not retried, and throw `Rejected` or `Unknown`. */
export interface AdminConnection {
  readonly cluster: string
  readonly status: MemberStatus
  call(name: string, input?: unknown): Promise<unknown>
  stream(name: string, input?: unknown): AsyncIterable<unknown>
  close(): void
}

interface AdminOptions {
  /** A member's certificate. */
  readonly tls?: MemberTls | undefined
  /** How long the member may stay silent, in milliseconds. A call may take longer. */
  readonly timeout?: number | undefined
}

/** Connects to a member's client address. Throws `Rejected`. */
export async function connectAdmin(address: string, options: AdminOptions = {}): Promise<AdminConnection> {
  const link = await new Promise<Link>((resolve, reject) => {
    const dialed: Link = new Link({
      address,
      tls: options.tls && clientCredentials(options.tls, silent).context(),
      client: 'admin',
      silenceMs: options.timeout ?? 5000,
      welcomed: () => resolve(dialed),
      // This has no effect once the member has welcomed the client. Each call then fails by itself.
      ended: (_, { kind, reason }) =>
        reject(
          new Rejected(`cannot connect to ${address}: ${reason}`, { code: kind === 'denied' ? kind : 'unreachable' }),
        ),
    })
  })

  return {
    cluster: link.cluster,
    get status() {
      return link.status
    },
    call: async (name, input) =>
      new Promise((result, failed) => {
        link.request({ type: 'admin', name }, writeValue(input, 'input'), { result, failed })
      }),
    stream: (name, input) =>
      closable(undefined, (closed) => stream(link, { type: 'admin', name }, writeValue(input, 'input'), closed)),
    close: () => link.close('the client was closed'),
  }
}
