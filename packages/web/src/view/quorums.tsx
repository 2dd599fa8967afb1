// A lesson's step can outline one or two groups of members, to show that two quorums overlap or that they do not.

import type { NodeId } from 'synod/internal/core'
import type { JSX } from 'preact'
import type { PictureProps } from '../pictures/picture.ts'
import { lastLookAt } from '../recording/recording.ts'
import { hueOf } from './hues.ts'

export interface Group {
  readonly label: string
  readonly members: readonly NodeId[]
  readonly hue: string
}

/**
 * The groups that a lesson's step (`scene`) outlines. They appear when the animation has reached the step. A group
 * names its members, or selects those that have a certain fact, such as `accepted 1.a`.
 */
export function groupsOf({ record, at, scene }: Pick<PictureProps, 'record' | 'at' | 'scene'>): readonly Group[] {
  if (scene?.quorums === undefined || at < Math.min(scene.at, record.now)) return []

  return scene.quorums.map((quorum, i) => ({
    label: quorum.label,
    members: record.members.filter(
      (id) =>
        quorum.members?.includes(id) === true ||
        lastLookAt(record, id, quorum.at ?? at)?.facts?.includes(quorum.fact ?? '') === true,
    ),
    // A group has the color of its value. Without one, the first group gets hue 5, and the second hue 4.
    hue: quorum.value === undefined ? `var(--hue-${5 - i})` : hueOf(quorum.value),
  }))
}

/** The members that are in both groups. */
export function commonTo([one, other]: readonly Group[]): readonly NodeId[] {
  return one?.members.filter((id) => other?.members.includes(id) === true) ?? []
}

/** The legend of the outlines on the ring. */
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

/** For pictures without a ring: the members in a row, ordered so that the outlines overlap at the common ones. */
export function QuorumRows(props: PictureProps): JSX.Element | null {
  const { members, liars } = props.record
  const groups = groupsOf(props)
  if (groups.length === 0) return null

  const common = commonTo(groups)
  const onlyFirst = groups[0]?.members.filter((id) => !common.includes(id)) ?? []
  const order = [...new Set([...onlyFirst, ...common, ...(groups[1]?.members ?? []), ...members])]

  return (
    <div class="quorum-rows" style={{ '--columns': order.length }}>
      {groups.map(({ label, members: inside, hue }, i) => (
        <b
          class={`quorum-${i}`}
          style={{
            '--hue': hue,
            gridColumn: `${order.findIndex((id) => inside.includes(id)) + 1} / span ${inside.length}`,
          }}
        >
          {label}
          <span class="unseen">: {inside.join(', ')}</span>
        </b>
      ))}
      {order.map((id, i) => (
        <span style={{ gridColumn: String(i + 1) }}>
          <i class={liars.includes(id) ? 'is-faulty' : ''}>{id}</i>
          {common.includes(id) && <small>in both</small>}
        </span>
      ))}
    </div>
  )
}
