import type { NodeId, RandomState } from '../../core/index.ts'
import { roundStepMax, type Message, type MultiPaxosNode } from '../../protocols/multi-paxos/index.ts'
import { chance, pick } from '../../simulator/index.ts'

/** Invents a message whose round and slot are close to the member's own, or whose round is far ahead. It has no values. */
export function drawMultiPaxosChallenge({ state }: MultiPaxosNode, stream: RandomState): (sender: NodeId) => Message {
  const { promised } = state
  const roundAfter = (steps: readonly number[]): number => Math.max(1, promised.round + pick(stream, steps))
  const round = roundAfter([-1, 0, 0, 1, 1])
  const anyRound = roundAfter([1, 3 * roundStepMax])
  const decided = Math.max(0, state.decided + pick(stream, [-1, -1, 0]))
  const transfer = chance(stream, 0.5)

  // A member mostly hears what belongs to its role.
  const isCanvassing = state.role === 'canvasser' && chance(stream, 0.7)
  const isFollowing = state.leader !== undefined && chance(stream, 0.4)
  const usual = ['canvass', 'prepare', 'prepare', 'accept', 'accept', 'refused'] as const
  const type = isCanvassing ? 'support' : pick(stream, isFollowing ? (['handOver'] as const) : usual)

  return (id) => {
    switch (type) {
      case 'canvass':
        return { type, round: anyRound, decided }
      case 'support':
        return { type, round: promised.round + 1, granted: true, promised: { round: anyRound - 1, id }, decided }
      case 'prepare':
        return { type, ballot: { round, id }, from: decided + 1, transfer }
      case 'accept':
        return { type, ballot: { round, id }, proposals: [], decided: 0, stable: 0, round: 1 }
      case 'refused':
        return { type, promised: { round: anyRound, id } }
      case 'handOver':
        return { type, ballot: promised }
    }
  }
}
