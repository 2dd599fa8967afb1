import type { NodeId } from 'synod/internal/core'
import type { JSX } from 'preact'
import type { SuspectingLook } from '../lenses/parts/suspicions.ts'
import type { Look } from '../recording/lens.ts'
import { lastLookAt, lookAt, type Recorded } from '../recording/recording.ts'
import { Board, Row, Value } from './board/board.tsx'
import { History } from './detectors/history.tsx'
import type { PictureProps } from './picture.ts'
import './detectors.css'

/** The heartbeat timeline covers this many times the typical latency of a message. */
const latenciesShown = 30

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
    lookAt(record, id, at) === undefined ? <b class="chip filled crashed">crashed</b> : <b class="chip">up</b>
  const consensusCell = (name: string, id: NodeId): JSX.Element | undefined => {
    const cell = lookOf(id)?.consensus[name]
    // A round is a plain number. The other rows hold proposed values, which `Value` draws in their colors.
    if (cell !== undefined && name === 'round')
      return (
        <span class="chip">
          <b>{cell.text}</b>
          <small>{cell.note}</small>
        </span>
      )
    return cell && <Value value={cell.text} note={cell.note} isFinal={cell.isFirm} />
  }

  // The table's height in pixels. Without consensus rows, each member also needs a line in the heartbeat timeline.
  const phoneHeight = consensusRows.length > 0 ? 135 + 40 * record.members.length : 115 + 58 * record.members.length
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

function suspects(look: Look | undefined, id: NodeId): boolean {
  return (look as SuspectingLook | undefined)?.suspected.includes(id) === true
}

/** A timeline of all that the first member knows about the others: when their messages arrived. */
function Heard({ record, at, part }: PictureProps): JSX.Element {
  const [observer = '', ...others] = record.members

  // The timeline covers the last `span` milliseconds, with the present at its right edge. These two functions give a
  // time's distance from each edge.
  const span = latenciesShown * record.typicalLatency
  const left = (time: number): string => `${100 * Math.max(0, 1 - (at - time) / span)}%`
  const right = (time: number): string => `${100 * Math.max(0, (at - time) / span)}%`

  const arrivals = record.messages.flatMap(({ from, to, arrives = Infinity }) => {
    const isOnTimeline = to === observer && arrives <= at && arrives > at - span
    // A message that arrived while the observer was down was not heard.
    const wasHeard = isOnTimeline && lookAt(record, observer, arrives) !== undefined
    return wasHeard ? [{ from, arrives }] : []
  })

  // Each of the observer's recorded states lasts until the next one.
  const states = record.samples(observer)
  const periods = states
    .map(({ at: start, look }, i) => ({ start, end: states[i + 1]?.at ?? at, look }))
    .filter(({ start, end }) => start <= at && end > at - span)

  const timeouts = (lookAt(record, observer, at) as SuspectingLook | undefined)?.timeouts

  return (
    <>
      <p class="heard-title">
        <b>Heartbeats at {observer}</b>
        <span>last {Math.round(span)} ms, now at the right</span>
      </p>
      {others.map((id) => (
        <div class={`heard ${part('heard', id)}`}>
          <span class="board-label">
            from {id}
            {timeouts?.[id] !== undefined && <small>timeout {Math.round(timeouts[id])}</small>}
          </span>
          <span class="board-cell">
            {periods.map(
              ({ start, end, look }) =>
                suspects(look, id) && <i class="suspicion" style={{ left: left(start), right: right(end) }} />,
            )}
            {arrivals.map(({ from, arrives }) => from === id && <i class="arrival" style={{ left: left(arrives) }} />)}
          </span>
        </div>
      ))}
      <p class="key">
        <span>
          <i class="arrival" /> heartbeat arrives
        </span>
        <span>
          <i class="suspicion" /> suspected
        </span>
      </p>
    </>
  )
}
