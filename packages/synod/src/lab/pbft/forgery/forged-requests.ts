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
 * The `withhold` attack, which tries to make a backup blame the primary for a request that the primary never got.
 * Sometimes returns a forged request that only `to` gets, and otherwise none.
 *
 * Suppose that the attacker's request 4 was the last to be executed. The primary then gets a request 5, so that it
 * always has a request of this member to work on. A backup gets a request with any number from 5 to 14. If that is 5,
 * the backup and the primary have different requests with one number. A later number may replace the request that the
 * backup is waiting for.
 */
export function requestsForOne(attacker: Attacker, to: NodeId, { view }: Status): readonly Request[] {
  // `env.choose(n)` draws a random integer below n, so it is 0 one time in n.
  const { env, lastExecuted } = attacker
  const isPrimary = to === primaryOf(attacker, view)
  const sendsOnceIn = isPrimary ? 2 : 8
  if (env.choose(sendsOnceIn) > 0) return []

  const lastForged = Math.max(0, lastExecuted - forgedNumberOffset)
  const requestNumber = lastForged + 1 + (isPrimary ? 0 : env.choose(10))

  // The content is the receiver's name, so it differs for each receiver. Some requests are padded, because a backup
  // with a busy link delays forwarding a large request to the primary.
  const isLarge = !isPrimary && env.choose(8) === 0
  const request = forgeRequest(attacker, requestNumber, isLarge ? to.padEnd(smallResponseBytes) : to)

  // A member may send a request while its previous one is in flight, and then names that one in `after`. The attacker
  // may never have sent the request that it names.
  const isPipelined = env.choose(4) === 0
  return [isPipelined ? { ...request, after: request.command.sequence - 1 } : request]
}
