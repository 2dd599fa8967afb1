import type { NodeId } from 'synod/internal/core'
import type { JSX } from 'preact'
import type { PbftLook } from '../../lenses/pbft/look.ts'
import { lastLookAt, type Recorded } from '../../recording/recording.ts'
import { Figure } from '../../view/ring/card-mark.tsx'
import { Arrowhead, fitted, namesWidth, type Point } from '../lanes/lanes.tsx'
import type { PictureProps } from '../picture.ts'
import type { Progress } from './bands.ts'

/**
 * The client in the playground's PBFT picture, as in §4.1 of the paper. The simulated runs have no separate client and
 * no replies, because each replica submits its own requests. So the picture adds a reply where the paper has one:
 * whenever a replica executes the request.
 */
export interface Client {
  /** The request's text, such as `x = 1`. */
  readonly request: string
  /** The honest replicas that have executed the request. */
  readonly replies: readonly NodeId[]
  /** The number of matching replies that the client needs: f + 1. */
  readonly needed: number
}

/**
 * The client to draw at the moment `at` of a recorded run. The picture follows one `sequence` number, and `requests`
 * has the requests that replicas have accepted for it. Undefined if there is no client to draw.
 */
export function clientAt(record: Recorded, at: number, { sequence, requests }: Progress): Client | undefined {
  // `liars` are the Byzantine replicas. `plan.nodes` are the replicas with which the run began.
  const { members, liars, plan } = record
  const faultsTolerated = Math.floor(((plan?.nodes ?? members).length - 1) / 3)

  const requestExecutedBy = (id: NodeId): string | undefined => {
    // `lastLookAt` returns a replica's visible state, or its last one if the replica is down.
    const state = lastLookAt(record, id, at) as PbftLook | undefined
    return state?.slots.find((slot) => slot.sequence === sequence)?.executed
  }
  const clientOf = (request: string): Client => ({
    request,
    replies: members.filter((id) => !liars.includes(id) && requestExecutedBy(id) === request),
    needed: faultsTolerated + 1,
  })

  // Prefer a client whose request has got the sequence number. `calls` are the requests that clients have made so far,
  // and any other accepted request has no client to draw.
  const calls = record.calls.filter((call) => call.at <= at)
  const acceptedCalls = [...requests.values()].filter((request) => calls.some(({ text }) => text === request))
  // A faulty primary may have given that number to several requests, so take the one with the most replies.
  const mostAnswered = acceptedCalls
    .map(clientOf)
    .toSorted((a, b) => a.replies.length - b.replies.length)
    .at(-1)
  if (mostAnswered !== undefined) return mostAnswered

  // Otherwise, take the client that has waited longest.
  const oldestWaiting = calls.find(({ ended }) => ended === undefined || ended.at > at)
  return oldestWaiting && clientOf(oldestWaiting.text)
}

interface ClientLaneProps extends Pick<PictureProps, 'part' | 'record'> {
  readonly client: Client | undefined
  /** The vertical position of the client's line. */
  readonly y: number
  /** The left edge of the column in which the replies are drawn. */
  readonly left: number
  /** Its right edge. */
  readonly right: number
  /** The vertical position of a replica's line. */
  readonly yOf: (id: NodeId) => number
  /** Whether the diagram is wide enough for the larger font. */
  readonly isRoomy: boolean
}

/**
 * The client's line, the replies that reach it, and what it concludes. All numbers are pixels. The line begins after
 * the column of names, which is `namesWidth` wide. `part('client')` is the CSS class with which a lesson highlights the
 * status box.
 */
export function ClientLane({
  record: { members },
  part,
  client,
  y,
  left,
  right,
  yOf,
  isRoomy,
}: ClientLaneProps): JSX.Element {
  const status = client && statusOf(client)

  // The width of the status box is estimated from the number of characters.
  const characterWidth = isRoomy ? 8 : 6.4
  // The text gets a margin of 6 on each side.
  const width = 12 + (status?.length ?? 0) * characterWidth

  // Where a replica's reply ends: just below the status box, which reaches 11 pixels below the line. The replies are
  // spread over the column. With four members, they end at 1.3, 2.3, 3.3 and 4.3 fifths of its width.
  const endOf = (id: NodeId): Point => [
    left + ((right - left) * (members.indexOf(id) + 1.3)) / (members.length + 1),
    y + 12,
  ]

  return (
    <g class="reply">
      <line class="client-line" x1={namesWidth - 4} x2={right} y1={y} y2={y} />
      {/* The client's icon. */}
      <Figure transform={`translate(16 ${y}) scale(1.5)`} />
      <text class="client-name" x={14} y={y - 20}>
        client
      </text>
      {client?.replies.map((id) => (
        <ClientArrow from={[left + 5, yOf(id)]} to={endOf(id)} />
      ))}
      {client !== undefined && (
        <g class={`client-status ${client.replies.length >= client.needed ? 'is-ok' : ''}`}>
          <rect class={part('client')} x={right - width} y={y - 11} width={width} height={22} rx={6} />
          <text x={right - width / 2} y={y}>
            {status}
          </text>
        </g>
      )}
    </g>
  )
}

function statusOf({ request, replies: { length }, needed }: Client): string {
  // `fitted` shortens the text to a width in pixels.
  const name = `“${fitted(request, 70)}”`
  if (length === 0) return `${name} has no reply yet`

  const count = length === 1 ? '1 reply' : `${length} matching replies`
  return `${name} has ${count}, ${length >= needed ? 'done' : `needs ${needed}`}`
}

export function ClientArrow({ from, to }: { readonly from: Point; readonly to: Point }): JSX.Element {
  return (
    <g class="arrow">
      <line x1={from[0]} y1={from[1]} x2={to[0]} y2={to[1]} />
      <Arrowhead from={from} to={to} />
    </g>
  )
}
