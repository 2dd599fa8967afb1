import type { JSX } from 'preact'
import type { ChainLook } from '../../lenses/parts/blockchain.ts'
import { isFrozen, sides } from '../../recording/faults.ts'
import { sentence } from '../../recording/phrase.ts'
import { lastLookAt, lookAt } from '../../recording/recording.ts'
import { latest } from '../../recording/sorted.ts'
import { statusText } from '../../view/status-text.ts'
import type { PictureProps } from '../picture.ts'

// The table below the playground's tree of blocks. It shows each member's visible state (its look) at the moment `at`.
// `lookAt` returns undefined for a member that is down, and `lastLookAt` returns its last look. `table.firm` is the
// protocol's word for a decided block, such as "confirmed". `part` names an element, so that a lesson can highlight it.

/**
 * One row for each member, with what its own chain says: the height up to which it is `decided`, and a value about each
 * of the members (`perMember`), such as its balance. So row a, column b shows b's balance according to a's chain.
 */
export function MemberTable({ record, at, part, select }: PictureProps): JSX.Element {
  const { members, liars, plan } = record
  const looks = members.map((id) => lastLookAt(record, id, at) as ChainLook | undefined)
  // The sides of a network partition. There is only one if the network is whole.
  const groups = sides(members, latest(record.cuts, at)?.links ?? new Set())

  // The note beside a member's name says whether it is down, paused, or one of the Byzantine members (`liars`).
  const remark = (id: string): string => {
    if (lookAt(record, id, at) === undefined) return statusText(record, id, at)
    if (isFrozen(plan, id, at)) return 'frozen'
    return liars.includes(id) ? 'cheats' : ''
  }

  return (
    <table>
      <caption class={`${groups.length > 1 ? 'is-split' : ''} ${part('network')}`}>
        {groups.length > 1 ? `Network split: ${groups.map((ids) => ids.join(', ')).join(' | ')}` : 'Network connected'}
      </caption>
      <thead>
        <tr>
          <th rowSpan={2}>As seen by</th>
          <th rowSpan={2}>{sentence(record.lens.table.firm)} up to block</th>
          <th colSpan={members.length}>{looks.find((look) => look !== undefined)?.perMember.title ?? 'Members'}</th>
        </tr>
        <tr>
          {members.map((id) => (
            <th>{id}</th>
          ))}
        </tr>
      </thead>
      <tbody>
        {members.map((id, row) => (
          <tr class={part('member', id)}>
            <th scope="row">
              {select === undefined ? id : <button onClick={() => select(id)}>{id}</button>} <small>{remark(id)}</small>
            </th>
            <td class={part('decided', id)}>{looks[row]?.decided}</td>
            {members.map((other, column) => (
              <td class={part('tally', id, `of-${other}`)}>{looks[row]?.perMember.values[column]}</td>
            ))}
          </tr>
        ))}
      </tbody>
    </table>
  )
}
