import { faultModels, type EngineName } from 'synod/internal/assembly/names'
import type { Membership, NodeId } from 'synod/internal/core'

/**
 * How many more voters can fail before writes stop. Negative if the quorum is already lost. During a membership change,
 * both the old and the new voters need a quorum.
 */
export function spareVoters(
  { voters, outgoing }: Pick<Membership, 'voters' | 'outgoing'>,
  engine: EngineName,
  answers: (id: NodeId) => boolean,
): number {
  const halves = [voters, outgoing].filter(({ length }) => length > 0)
  return Math.min(...halves.map((half) => half.filter(answers).length - faultModels[engine].quorum(half.length)))
}
