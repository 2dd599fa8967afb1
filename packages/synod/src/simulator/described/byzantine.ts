import { choose, type NodeId, type RandomState, type Signs } from '../../core/index.ts'
import { chance, pick, shuffled } from '../plan/draws.ts'
import type { Json } from '../plan/plan.ts'

/**
 * Adds Byzantine nodes to a described protocol. Each seed chooses up to `tolerates(n)` nodes, and an attack for each:
 *
 * - `silent` sends nothing;
 * - `omit` drops half of its messages;
 * - `replay` replaces half of its messages with old ones, including those of other nodes;
 * - `twins` equivocates by running two instances with different inputs, each of which talks to some of the nodes;
 * - `late` also runs a second instance, whose messages reach only some nodes, and up to three rounds late. A round
 *   counts as `pace` milliseconds. If a message has a numeric field `round`, as with `LockStep`, that is raised too;
 * - `forge` passes half of its messages through `forge`.
 *
 * The plan's settings become `{ byzantine, protocol }`: the attack of each Byzantine node, and your own settings.
 */
export interface ByzantineFaults<Message> {
  /** Returns how many Byzantine nodes a cluster of this size tolerates. */
  readonly tolerates: (nodes: number) => number
  /**
   * Returns the message that a Byzantine node sends to one receiver in place of `message`, which it must not modify.
   * `signer` can sign only as that node. Default: the `forge` attack is not used.
   */
  readonly forge?: (message: Message, stream: RandomState, signer: Signs) => Message
}

const attacks = ['silent', 'omit', 'replay', 'twins', 'late', 'forge'] as const
export type Attack = (typeof attacks)[number]

/** The settings in the plan of a protocol with Byzantine nodes. */
export interface ByzantineSettings {
  /** The attack of each Byzantine node. Honest nodes are not listed. */
  readonly byzantine: Readonly<Record<NodeId, Attack>>
  /** The user's own settings. */
  readonly protocol: Json
}

/** Returns the attacks that are possible: `forge` is one only if the user has supplied that function. */
function attacksOf<Message>({ forge }: ByzantineFaults<Message>): readonly Attack[] {
  return attacks.filter((attack) => attack !== 'forge' || forge !== undefined)
}

/**
 * Chooses the Byzantine nodes of a run, and an attack for each. Half of the runs have as many Byzantine nodes as the
 * protocol tolerates, and the others have any number up to that. If the protocol `isSynchronous`, so that no message is
 * late otherwise, most of them use the attack `late`.
 */
export function drawByzantine<Message>(
  faults: ByzantineFaults<Message>,
  stream: RandomState,
  nodes: readonly NodeId[],
  { isSynchronous }: { readonly isSynchronous: boolean },
): ByzantineSettings['byzantine'] {
  const tolerated = faults.tolerates(nodes.length)
  if (!Number.isInteger(tolerated) || tolerated < 0 || tolerated >= nodes.length)
    throw new RangeError(
      `byzantine.tolerates(${nodes.length}) must return an integer from 0 to ${nodes.length - 1}, not ${tolerated}`,
    )

  const count = chance(stream, 0.5) ? tolerated : choose(stream, tolerated + 1)
  const chosen = shuffled(stream, nodes).slice(0, count).toSorted()
  const drawAttack = (): Attack => (isSynchronous && chance(stream, 0.5) ? 'late' : pick(stream, attacksOf(faults)))
  return Object.fromEntries(chosen.map((id) => [id, drawAttack()]))
}

/**
 * Validates a plan's settings, and returns them with their type. Throws `TypeError` if they were edited wrongly, or
 * were generated before the protocol had Byzantine nodes.
 */
export function byzantineSettings<Message>(faults: ByzantineFaults<Message>, settings: unknown): ByzantineSettings {
  const { byzantine, protocol = null } = (settings ?? {}) as Partial<ByzantineSettings>
  const known = attacksOf(faults)
  const isValid =
    typeof byzantine === 'object' &&
    byzantine !== null &&
    Object.values(byzantine).every((attack) => known.includes(attack))
  if (isValid) return { byzantine, protocol }

  throw new TypeError(`settings.byzantine must map node names to one of the attacks ${known.join(', ')}`)
}
