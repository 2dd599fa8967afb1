import { isByzantineEngine, isJoint, type LogEngine, type NodeId } from '../../core/index.ts'

/** Whether to believe a report about this member, such as its removal, that these peers have made. */
export function believes(engine: LogEngine<unknown, unknown, unknown>, reporters: Iterable<NodeId>): boolean {
  if (!isByzantineEngine(engine)) return true
  // The bound on faulty replicas holds for the current voters only. A joining member hears only from its seed peers.
  const { membership } = engine.status
  const voters = isJoint(membership) ? membership.outgoing : membership.voters
  return [...reporters].filter((id) => voters.length === 0 || voters.includes(id)).length >= engine.witnesses
}
