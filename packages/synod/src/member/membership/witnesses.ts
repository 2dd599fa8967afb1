import { isByzantineEngine, isJoint, type LogEngine, type NodeId } from '../../core/index.ts'

/**
 * Whether to believe a report about this member, such as its removal, that these peers have made. One peer is enough,
 * except in a Byzantine cluster. That needs `engine.witnesses` voters, so that at least one of them is honest.
 */
export function believes(engine: LogEngine<unknown, unknown, unknown>, reporters: Iterable<NodeId>): boolean {
  if (!isByzantineEngine(engine)) return true

  // The bound on faulty members holds only for the voters in charge, which are the outgoing ones during a change. A
  // joining member knows no voters yet. It hears only from its seed peers, so all reporters count.
  const { membership } = engine.status
  const voters = isJoint(membership) ? membership.outgoing : membership.voters
  const credible = [...reporters].filter((id) => voters.length === 0 || voters.includes(id))
  return credible.length >= engine.witnesses
}
