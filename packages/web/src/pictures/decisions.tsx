import type { NodeId } from 'synod/internal/core'
import type { JSX } from 'preact'
import type { PaxosLook } from '../lenses/paxos.ts'
import { lastLookAt, lookAt } from '../recording/recording.ts'
import { inputAt } from './board/ballots.ts'
import { Board, Row, Value } from './board/board.tsx'
import type { PictureProps } from './picture.ts'

/**
 * Consensus seen from outside, for lessons that come before Paxos: inputs, votes, decisions, and the three properties.
 *
 * A lesson can highlight the ring's parts; `row NAME` and `cell NAME ID`, where NAME is `input`, `vote` or `decided`;
 * `agreement`, `validity`, `termination`.
 */
export function Picture(props: PictureProps): JSX.Element {
  const { record, at, part } = props
  // A look is a member's visible state. `lookAt` is undefined while it is down, and `lastLookAt` keeps its last one.
  // In a look, `decided` is empty until the member has decided.
  const lookOf = (id: NodeId): PaxosLook | undefined => lastLookAt(record, id, at) as PaxosLook | undefined

  const decisions = new Set(record.members.map((id) => lookOf(id)?.decided ?? '').filter((value) => value !== ''))
  const inputs = new Set(record.calls.filter((call) => call.at <= at).map(({ text }) => text))
  const running = record.members.filter((id) => lookAt(record, id, at) !== undefined)
  const isFinished = running.length > 0 && running.every((id) => lookOf(id)?.decided !== '')
  const isValid = [...decisions].every((value) => inputs.has(value))
  const properties = [
    ['Agreement', 'No two members decide differently.', decisions.size <= 1 ? 'holds' : 'violated'],
    ['Validity', 'Only an input is decided.', isValid ? 'holds' : 'violated'],
    ['Termination', 'Every running member decides.', isFinished ? 'reached' : 'not yet'],
  ] as const

  return (
    <Board {...props} phoneHeight={310}>
      <Row {...props} name="input" label="input" cell={(id) => <Value value={inputAt(record, id, at)} />} />
      <Row {...props} name="vote" label="vote on disk" cell={(id) => <Value value={lookOf(id)?.accepted} />} />
      <Row {...props} name="decided" label="decided" cell={(id) => <Value value={lookOf(id)?.decided} isFinal />} />
      <div class="properties">
        {properties.map(([name, meaning, status]) => (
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
