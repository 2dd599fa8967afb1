import type { Change, Take } from '../../src/explorer/model.ts'

/** The part of a model's state that a local action may read, besides its own member. */
interface LocalStep<Member, Shared> {
  readonly shared: Shared
  readonly take: Take<Member, Shared, never>
}

type Transitions<Member, Shared> = (readonly [action: string, change: Change<Member, Shared, never>])[]

/**
 * Caches the transitions of an action that reads only its own member and the shared value. A search meets each such
 * pair in many states, always as the same two objects. The new values are frozen, so that each is encoded only once.
 */
export function remembered<Member extends object, Shared extends object, Step extends LocalStep<Member, Shared>>(
  action: (step: Step, id: number, member: Member) => void,
): typeof action {
  const cache = new WeakMap<Shared, Map<Member, Transitions<Member, Shared>[]>>()

  const transitionsOf = (step: Step, id: number, member: Member): Transitions<Member, Shared> => {
    const transitions: Transitions<Member, Shared> = []
    const take: Take<Member, Shared, never> = (name, change) => {
      Object.freeze(change.process?.[1])
      Object.freeze(change.shared)
      transitions.push([name, change])
    }

    action({ ...step, take }, id, member)
    return transitions
  }

  return (step, id, member) => {
    let byMember = cache.get(step.shared)
    if (byMember === undefined) {
      byMember = new Map()
      cache.set(step.shared, byMember)
    }

    let byId = byMember.get(member)
    if (byId === undefined) {
      byId = []
      byMember.set(member, byId)
    }

    const transitions = byId[id] ?? transitionsOf(step, id, member)
    byId[id] = transitions

    for (const [name, change] of transitions) step.take(name, change)
  }
}
