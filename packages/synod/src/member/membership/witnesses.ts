import { isByzantineEngine, isJoint, type LogEngine, type NodeId } from '../../core/index.ts'

/**
 * Whether to believe a report about this member, such as its removal, that these peers have made. One peer is enough,
 * except in a Byzantine cluster. That needs `engine.witnesses` voters, so that at least one of them is honest.
 */
export function believes(engine: LogEngine<unknown, unknown, unknown>, reporters: Iterable<NodeId>): boolean {
  if (!isByzantineEngine(engine)) return true

  // The bound on faulty replicas holds for the current voters only. A joining member hears only from its seed peers.
  const { membership } = engine.status
  const voters = isJoint(membership) ? membership.outgoing : membership.voters
  const credible = [...reporters].filter((id) => voters.length === 0 || voters.includes(id))
  return credible.length >= engine.witnesses
}
