import type { NodeId } from 'synod/internal/core'
import type { JSX } from 'preact'
import type { PaxosLook } from '../lenses/paxos/look.ts'
import { lastLookAt, lookAt } from '../recording/recording.ts'
import { inputAt } from './board/ballots.ts'
import { Board, Row, Value } from './board/board.tsx'
import type { PictureProps } from './picture.ts'
import './decisions.css'

/**
 * The playground's picture of consensus as seen from outside, for the lessons that come before Paxos. It shows each
 * member's input, vote and decision at the moment `at` of a recorded run, and whether the three properties hold.
 *
 * `part(name)` returns a CSS class if the current step of a lesson highlights that element. A lesson can highlight
 * `agreement`, `validity`, `termination`, and the rows `input`, `vote` and `decided` or their cells. It can also
 * highlight the parts of the ring of members, which `Board` draws beside the rows.
 */
export function Picture(props: PictureProps): JSX.Element {
  const { record, at, part } = props

  // A member's visible state, or its last one if it is down. Its `decided` is empty until it has decided.
  const lookOf = (id: NodeId): PaxosLook | undefined => lastLookAt(record, id, at) as PaxosLook | undefined

  const decisions = new Set(record.members.map((id) => lookOf(id)?.decided ?? '').filter((value) => value !== ''))
  // The inputs are the values that clients have asked for so far.
  const inputs = new Set(record.calls.filter((call) => call.at <= at).map(({ text }) => text))
  // `lookAt` returns undefined for a member that is down.
  const running = record.members.filter((id) => lookAt(record, id, at) !== undefined)

  const isAgreed = decisions.size <= 1
  const isFinished = running.length > 0 && running.every((id) => lookOf(id)?.decided !== '')
  const isValid = [...decisions].every((value) => inputs.has(value))
  const properties = [
    { name: 'Agreement', meaning: 'No two members decide differently.', status: isAgreed ? 'holds' : 'violated' },
    { name: 'Validity', meaning: 'Only an input is decided.', status: isValid ? 'holds' : 'violated' },
    { name: 'Termination', meaning: 'Every running member decides.', status: isFinished ? 'reached' : 'not yet' },
  ]

  return (
    <Board {...props} phoneHeight={310}>
      <Row {...props} name="input" label="input" cell={(id) => <Value value={inputAt(record, id, at)} />} />
      <Row {...props} name="vote" label="vote on disk" cell={(id) => <Value value={lookOf(id)?.accepted} />} />
      <Row {...props} name="decided" label="decided" cell={(id) => <Value value={lookOf(id)?.decided} isFinal />} />
      <div class="properties">
        {properties.map(({ name, meaning, status }) => (
          <p class={part(name.toLowerCase())}>
            <b>{name}</b>
            <span>{meaning}</span>
            <b data-status={status}>{status}</b>
          </p>
        ))}
      </div>
    </Board>
  )
}
