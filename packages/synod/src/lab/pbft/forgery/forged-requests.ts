import { crc32, encodeUtf8, type NodeId } from '../../../core/index.ts'
import { digestOf, primaryOf, type Request } from '../../../protocols/pbft/index.ts'
import type { Status } from '../../../protocols/pbft/messages.ts'
import { smallResponseBytes } from '../../../protocols/pbft/request-bytes.ts'
import { requestStatement } from '../../../protocols/pbft/statements.ts'
import type { Attacker } from './attacker.ts'

// Requests that a Byzantine replica invents in simulated runs. Each member counts the requests that it makes, and puts
// that "request number" into `command.sequence`. It is not PBFT's sequence number, which is a position in the log.

/**
 * The offset that is added to the number of a forged request. The member that runs the attacker also makes real
 * requests, whose numbers never get this high.
 */
const forgedNumberOffset = 2 ** 50

/** Returns a validly signed request in the attacker's own name, which the member that runs it never made. */
export function forgeRequest({ env, options }: Attacker, requestNumber: number, text = 'a lie'): Request {
  const bytes = encodeUtf8(JSON.stringify(text))
  const command = { origin: env.self, sequence: forgedNumberOffset + requestNumber, checksum: crc32(bytes), bytes }
  const signature = env.sign(requestStatement(options.instance, digestOf(env, command)))
  return { type: 'request', command, content: 'operations', signature }
}

/**
 * The `withhold` attack. A backup (a replica that is not the primary) blames the primary if a request that it knows of
 * is not executed in time. The attack tries to provoke that with requests that the primary never got.
 *
 * Returns either a forged request that only `to` gets, or nothing. Suppose that the attacker's request 4 was the last
 * to be executed:
 *
 * - The primary gets a request 5, so that it always has a request of this member to work on.
 * - A backup gets a number from 5 to 14. With 5, it has another request than the primary under the same number. With a
 *   higher number, the new request may replace the one that the backup is waiting for.
 */
export function requestsForOne(attacker: Attacker, to: NodeId, { view }: Status): readonly Request[] {
  // `env.choose(n)` draws a random integer below n, so it is 0 one time in n.
  const { env, lastExecuted } = attacker
  const isPrimary = to === primaryOf(attacker, view)
  const sendsOnceIn = isPrimary ? 2 : 8
  if (env.choose(sendsOnceIn) > 0) return []

  // `lastExecuted` is the number of the attacker's last executed request. If that was a real one, this gives 0.
  const lastForged = Math.max(0, lastExecuted - forgedNumberOffset)
  const requestNumber = lastForged + 1 + (isPrimary ? 0 : env.choose(10))

  // The content is the receiver's name, so it differs for each receiver. A backup forwards a request to the primary,
  // but delays a large one while its link is busy. To reach that case, some requests are padded beyond the small size.
  const isLarge = !isPrimary && env.choose(8) === 0
  const request = forgeRequest(attacker, requestNumber, isLarge ? to.padEnd(smallResponseBytes) : to)

  // A member may send a request while its previous one is in flight, and then names that one in `after`. The attacker
  // may never have sent the request that it names.
  const isPipelined = env.choose(4) === 0
  return [isPipelined ? { ...request, after: request.command.sequence - 1 } : request]
}
