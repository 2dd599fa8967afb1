import type { NodeId } from 'synod/internal/core'
import type { JSX } from 'preact'
import type { PbftLook } from '../../lenses/pbft.ts'
import { lastLookAt, type Recorded } from '../../recording/recording.ts'
import { Figure } from '../../view/ring/cards.tsx'
import { Arrowhead, fitted, namesWidth, type Point } from '../lanes/lanes.tsx'
import type { PictureProps } from '../picture.ts'
import type { Progress } from './bands.ts'

/**
 * The client of the paper's §4.1. In these runs replicas send no replies, because each is the client of its own requests.
 * The picture draws a reply where the paper has one: when a replica executes the request.
 */
export interface Client {
  readonly request: string
  /** The honest replicas that have executed the request. */
  readonly replies: readonly NodeId[]
  /** The number of matching replies that the client needs: f + 1. */
  readonly needed: number
}

/** The client whose request is furthest along for the sequence number shown, or else the one that has waited longest. */
export function clientAt(record: Recorded, at: number, { sequence, requests }: Progress): Client | undefined {
  const { members, liars, plan } = record
  const executedBy = (id: NodeId): string | undefined =>
    (lastLookAt(record, id, at) as PbftLook | undefined)?.slots.find((slot) => slot.sequence === sequence)?.executed
  const clientOf = (request: string): Client => ({
    request,
    replies: members.filter((id) => !liars.includes(id) && executedBy(id) === request),
    needed: Math.floor(((plan?.nodes ?? members).length - 1) / 3) + 1,
  })

  const calls = record.calls.filter((call) => call.at <= at)
  const numbered = [...requests.values()].filter((request) => calls.some(({ text }) => text === request))
  const waiting = calls.find(({ ended }) => ended === undefined || ended.at > at)
  const furthest = numbered
    .map(clientOf)
    .toSorted((a, b) => a.replies.length - b.replies.length)
    .at(-1)
  return furthest ?? (waiting && clientOf(waiting.text))
}

interface ClientLaneProps extends Pick<PictureProps, 'part' | 'record'> {
  readonly client: Client | undefined
  readonly y: number
  /** The edges of the reply band. */
  readonly left: number
  readonly right: number
  readonly yOf: (id: NodeId) => number
  /** Whether the diagram is wide enough for the larger font. */
  readonly isRoomy: boolean
}

/** The client's line, the replies that reach it, and what it concludes. */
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
  // The width is estimated from the number of characters. The replies' arrows end side by side, in the members' order.
  const width = 12 + (status?.length ?? 0) * (isRoomy ? 8 : 6.4)
  const endOf = (id: NodeId): Point => [
    left + ((right - left) * (members.indexOf(id) + 1.3)) / (members.length + 1),
    y + 12,
  ]

  return (
    <g class="reply">
      <line class="client-line" x1={namesWidth - 4} x2={right} y1={y} y2={y} />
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
