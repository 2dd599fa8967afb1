import type { NodeId } from 'synod/internal/core'
import type { JSX } from 'preact'
import type { SuspectingLook } from '../lenses/parts/suspicions.ts'
import type { Look } from '../recording/lens.ts'
import { lastLookAt, lookAt, type Recorded } from '../recording/recording.ts'
import { Board, Row, Value } from './board/board.tsx'
import { History } from './detectors/history.tsx'
import type { PictureProps } from './picture.ts'

/** The length of the heartbeat timeline, in message delays. */
const delaysShown = 30

/**
 * Failure detectors: who has really crashed, and whom each member suspects. Below that is the state of the consensus
 * protocol or, without one, the heartbeats that the first member has received. The view `history` shows all
 * suspicions over time instead.
 *
 * A lesson can highlight the ring's parts; `row NAME` and `cell NAME ID`, where NAME is `truth`, `by-OBSERVER` or a key
 * of `SuspectingLook.consensus`; and `heard ID`.
 */
export function Picture(props: PictureProps): JSX.Element {
  const { record, at, scene } = props
  if (scene?.view === 'history') return <History {...props} />

  // A look is a member's visible state. `lookAt` is undefined while it is down, and `lastLookAt` keeps its last one.
  const lookOf = (id: NodeId): SuspectingLook | undefined => lastLookAt(record, id, at) as SuspectingLook | undefined
  const consensusRows = Object.keys(record.members.map(lookOf).find((each) => each !== undefined)?.consensus ?? {})

  const truthCell = (id: NodeId): JSX.Element =>
    lookAt(record, id, at) === undefined ? <b class="chip filled crashed">crashed</b> : <b class="chip">up</b>
  const consensusCell = (name: string, id: NodeId): JSX.Element | undefined => {
    const cell = lookOf(id)?.consensus[name]
    if (cell !== undefined && name === 'round')
      return (
        <span class="chip">
          <b>{cell.text}</b>
          <small>{cell.note}</small>
        </span>
      )
    return cell && <Value value={cell.text} note={cell.note} isFinal={cell.isFirm} />
  }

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

/** All that the first member knows about the others: when their messages arrived. */
function Heard({ record, at, part }: PictureProps): JSX.Element {
  const [observer = '', ...others] = record.members
  const span = delaysShown * record.typicalLatency
  // A time's distance from the left and from the right edge. The present is at the right edge.
  const left = (time: number): string => `${100 * Math.max(0, 1 - (at - time) / span)}%`
  const right = (time: number): string => `${100 * Math.max(0, (at - time) / span)}%`

  // A message that arrived while the observer was down was not heard.
  const arrivals = record.messages.flatMap(({ from, to, arrives = Infinity }) =>
    to === observer && arrives <= at && arrives > at - span && lookAt(record, to, arrives) ? [{ from, arrives }] : [],
  )
  const periods = record
    .samples(observer)
    .map(({ at: start, look }, i, all) => ({ start, end: all[i + 1]?.at ?? at, look }))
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
