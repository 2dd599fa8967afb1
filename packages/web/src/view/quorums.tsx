// A lesson's step can outline one or two groups of members, to show that two quorums overlap or that they do not.

import type { NodeId } from 'synod/internal/core'
import type { JSX } from 'preact'
import type { PictureProps } from '../pictures/picture.ts'
import { lastLookAt } from '../recording/recording.ts'
import { hueOf } from './hues.ts'

export interface Group {
  readonly label: string
  readonly members: readonly NodeId[]
  /** The CSS color of the outline. */
  readonly hue: string
}

/** The groups to outline at the moment `at`. `scene` is the lesson's current step, and `record` the recorded run. */
export function groupsOf({ record, at, scene }: Pick<PictureProps, 'record' | 'at' | 'scene'>): readonly Group[] {
  if (scene?.quorums === undefined) return []

  // The outlines appear when the animation has reached the step's moment, or the end of the run if that comes first.
  if (at < Math.min(scene.at, record.now)) return []

  return scene.quorums.map((quorum, i) => {
    // A quorum either lists its members, or selects those whose state has a certain fact, such as `accepted 1.a`. The
    // state is read at the current moment, unless the quorum names another.
    const isListed = (id: NodeId): boolean => quorum.members?.includes(id) === true
    const hasFact = (id: NodeId): boolean => {
      const facts = lastLookAt(record, id, quorum.at ?? at)?.facts
      return facts?.includes(quorum.fact ?? '') === true
    }

    // A quorum for a proposed value has that value's color. Otherwise the first group is teal and the second purple,
    // which are the style sheet's hues 5 and 4.
    const hue = quorum.value === undefined ? `var(--hue-${5 - i})` : hueOf(quorum.value)
    return { label: quorum.label, members: record.members.filter((id) => isListed(id) || hasFact(id)), hue }
  })
}

/** The members that are in both groups. With fewer than two groups, there are none. */
export function commonTo([one, other]: readonly Group[]): readonly NodeId[] {
  return one?.members.filter((id) => other?.members.includes(id) === true) ?? []
}

/** The legend for pictures that draw the members in a ring. */
export function QuorumKey({ groups }: { readonly groups: readonly Group[] }): JSX.Element {
  return (
    <>
      {groups.map(({ label, members, hue }, i) => (
        <b class="quorum-key" style={{ '--hue': hue }}>
          <i class={`quorum-${i}`} /> {label}: {members.join(', ')}
        </b>
      ))}
      {groups.length > 1 && commonTo(groups).length === 0 && <b class="quorum-key">no member is in both</b>}
    </>
  )
}

/**
 * An outline in a row is a box, so each group's members must be adjacent. The order is: only in the first group, in
 * both, only in the second, in neither. For the groups {a, c} and {a, d} of the members a to d, that is c, a, d, b.
 */
function rowOrder(groups: readonly Group[], members: readonly NodeId[]): readonly NodeId[] {
  const [first, second] = groups
  const common = commonTo(groups)
  const onlyFirst = first?.members.filter((id) => !common.includes(id)) ?? []

  // The set keeps just the first occurrence of each member.
  return [...new Set([...onlyFirst, ...common, ...(second?.members ?? []), ...members])]
}

/** The CSS `grid-column` of the outline around the members `inside`. Grid columns are numbered from 1. */
function columnsOf(inside: readonly NodeId[], order: readonly NodeId[]): string {
  const firstColumn = order.findIndex((id) => inside.includes(id)) + 1
  return `${firstColumn} / span ${inside.length}`
}

/** For pictures without a ring: draws the members in one row of a CSS grid, and each outline across its members. */
export function QuorumRows(props: PictureProps): JSX.Element | null {
  const { members, liars: byzantineMembers } = props.record
  const groups = groupsOf(props)
  if (groups.length === 0) return null

  const common = commonTo(groups)
  const order = rowOrder(groups, members)

  return (
    <div class="quorum-rows" style={{ '--columns': order.length }}>
      {groups.map(({ label, members: inside, hue }, i) => (
        <b class={`quorum-${i}`} style={{ '--hue': hue, gridColumn: columnsOf(inside, order) }}>
          {label}
          <span class="unseen">: {inside.join(', ')}</span>
        </b>
      ))}
      {order.map((id, i) => (
        <span style={{ gridColumn: String(i + 1) }}>
          <i class={byzantineMembers.includes(id) ? 'is-faulty' : ''}>{id}</i>
          {common.includes(id) && <small>in both</small>}
        </span>
      ))}
    </div>
  )
}
