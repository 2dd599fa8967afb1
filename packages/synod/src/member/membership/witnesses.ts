import { isByzantineEngine, isJoint, type LogEngine, type NodeId } from '../../core/index.ts'

/**
 * Whether this member should believe what `reporters` have said about it, for example that it was removed.
 *
 * Normally no peer lies, so any report is believed. In a Byzantine cluster, the report must come from more voters than
 * can be faulty, so that at least one of them is honest. `engine.witnesses` is that number.
 */
export function believes(engine: LogEngine<unknown, unknown, unknown>, reporters: Iterable<NodeId>): boolean {
  if (!isByzantineEngine(engine)) return true

  // While the voters are being changed, the membership is joint: it lists both the new voters and the outgoing ones.
  // The outgoing voters are still in charge then, and the limit on faulty members holds only for them.
  const { membership } = engine.status
  const voters = isJoint(membership) ? membership.outgoing : membership.voters

  // A joining member knows no voters yet. It hears only from the peers that it was configured with, so all count.
  const credible = [...reporters].filter((id) => voters.length === 0 || voters.includes(id))
  return credible.length >= engine.witnesses
}
