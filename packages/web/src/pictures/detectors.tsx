import type { NodeId } from 'synod/internal/core'
import type { JSX } from 'preact'
import type { SuspectingLook } from '../lenses/parts/suspicions.ts'
import { lastLookAt, lookAt, type Recorded } from '../recording/recording.ts'
import { Board, Row, Value } from './board/board.tsx'
import { History } from './detectors/history.tsx'
import type { PictureProps } from './picture.ts'
import './detectors.css'
import { Heard, suspects } from './detectors/heard.tsx'

/**
 * The playground's picture for failure detectors, at the moment `at` of a recorded run. A table shows who has really
 * crashed, and whom each member suspects. Below it is the state of the consensus protocol that uses the detector or, if
 * there is none, the heartbeats that the first member has received. A step of a lesson (`scene`) can choose the view
 * `history` instead, which shows all suspicions over time.
 *
 * `Board` draws the members in a ring beside the table. A lesson can highlight the parts of that ring, and also
 * `heard ID`, `row NAME` and `cell NAME ID`. NAME is `truth`, `by-OBSERVER`, or the label of a row of the consensus
 * protocol.
 */
export function Picture(props: PictureProps): JSX.Element {
  const { record, at, scene } = props
  if (scene?.view === 'history') return <History {...props} />

  // A look is a member's visible state. `lookAt` is undefined while it is down, and `lastLookAt` keeps its last one.
  const lookOf = (id: NodeId): SuspectingLook | undefined => lastLookAt(record, id, at) as SuspectingLook | undefined

  // Every member's look has the same rows for the consensus protocol, so take their labels from any of them.
  const anyLook = record.members.map(lookOf).find((look) => look !== undefined)
  const consensusRows = Object.keys(anyLook?.consensus ?? {})

  const truthCell = (id: NodeId): JSX.Element =>
    lookAt(record, id, at) === undefined ? <b class="chip filled crashed">down</b> : <b class="chip">up</b>
  const consensusCell = (name: string, id: NodeId): JSX.Element | undefined => {
    const cell = lookOf(id)?.consensus[name]
    if (cell === undefined) return undefined

    // A round is a plain number. The other rows hold proposed values, which `Value` draws in their colors.
    if (name === 'round')
      return (
        <span class="chip">
          <b>{cell.text}</b>
          <small>{cell.note}</small>
        </span>
      )
    return <Value value={cell.text} note={cell.note} isFinal={cell.isFirm} />
  }

  // The table's height on a phone, in pixels: a fixed part, and a part for each member's row. Without consensus rows,
  // each member also needs a line in the heartbeat timeline.
  const { fixed, perMember } = consensusRows.length > 0 ? { fixed: 135, perMember: 40 } : { fixed: 115, perMember: 58 }
  const phoneHeight = fixed + perMember * record.members.length
  return (
    <Board {...props} phoneHeight={phoneHeight}>
      <Row {...props} name="truth" label={<b>In reality</b>} cell={truthCell} />
      {record.members.map((observer) => (
        <Row
          {...props}
          name={`by-${observer}`}
          label={`${observer}’s view`}
          cell={(id) => opinionCell(record, at, observer, id)}
        />
      ))}
      <p class="key">
        <span>
          <i class="chip filled rightly" /> correct suspicion
        </span>
        <span>
          <i class="chip filled wrongly" /> mistake
        </span>
        <span>
          <i class="chip pending wrongly" /> crash not noticed
        </span>
      </p>
      <div class="below-suspicions">
        {consensusRows.map((name) => (
          <Row {...props} name={name} label={name} cell={(id) => consensusCell(name, id)} />
        ))}
        {consensusRows.length === 0 && <Heard {...props} />}
      </div>
    </Board>
  )
}

/** Whether the observer trusts or suspects a member, styled by whether it is right. */
function opinionCell(record: Recorded, at: number, observer: NodeId, id: NodeId): JSX.Element | undefined {
  const look = lookAt(record, observer, at)
  if (look === undefined || observer === id) return undefined

  const isUp = lookAt(record, id, at) !== undefined
  if (suspects(look, id)) return <span class={isUp ? 'chip filled wrongly' : 'chip filled rightly'}>suspect</span>
  return <span class={isUp ? 'chip bare' : 'chip pending wrongly'}>trust</span>
}
