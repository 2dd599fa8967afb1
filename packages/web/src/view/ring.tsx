import type { JSX } from 'preact'
import type { PictureProps } from '../pictures/picture.ts'
import type { Recorded } from '../recording/recording.ts'
import { latest } from '../recording/sorted.ts'
import { commonTo, groupsOf, QuorumKey } from './quorums.tsx'
import { Link, round, SchedulerMark, type Ellipse, type Place } from './ring-parts.tsx'
import { CardMark, placeCards, type CardsProps } from './ring/cards.tsx'
import { Member, reserveMember, type MemberProps } from './ring/member.tsx'
import { DotKey, DotMark, dotsOf, LabelMark, nameDots } from './ring/messages.tsx'
import { marginOf, outlineOf } from './ring/outline.ts'
import { Seating } from './ring/seating.ts'
import { between, distance, Space, square, xy, type Box } from './ring/space.ts'

/** From this many members on, discs are smaller and have no text below them. */
const crowdedFrom = 8
/** On a phone, the ring has this width in SVG units, and this many pixels per unit. */
const phoneWidth = 496
const phoneScale = 0.72
/** The height in pixels of a line of the legend on a phone. */
const keyHeight = 17

interface RingProps extends CardsProps, Pick<MemberProps, 'timerSpan'> {
  /** On a phone, the height in pixels that the rest of the picture needs. */
  readonly below?: number
}

/**
 * Draws the members in a circle, with the messages in flight (dots), the partitions (walls), the step's quorums, and a
 * card for each client and each count of votes (tally). Most pictures include it. `Seating` places the members, and
 * `Space` then finds free places for the cards and labels.
 *
 * A lesson can highlight `member ID`, `timer ID`, `tally ID`, `client call-INDEX`, `message from-ID to-ID` and `wall`.
 */
export function Ring(props: RingProps): JSX.Element {
  const { record, at, part, selectMessage, isPhone = false } = props
  const { members } = record
  const isCrowded = members.length >= crowdedFrom
  const cuts = latest(record.cuts, at)?.links ?? new Set<string>()
  const seating = new Seating(members, cuts, isPhone ? flattened(props) : round, discRadius(members.length))
  const bounds = boundsOf(seating, props)
  const walls = seating.walls()
  const groups = groupsOf(props)

  const space = new Space(bounds, /* fontSize */ isPhone ? 16 : 13)
  // Reserve the members and the walls, so that no card or label is placed on top of them.
  for (const id of members) reserveMember({ ...props, id, seating, space })
  for (const wall of walls) reserveWall(wall, space)

  // The scheduler is the adversary of the FLP lesson. It stands in the middle, or on a phone's flat ring in a corner.
  const scheduler =
    record.scheduler && space.take({ ...(isPhone ? { x: 70, y: 16 } : seating.center), width: 112, height: 48 })

  // Cards are placed first, so that moving messages do not push them around.
  const cards = isCrowded ? [] : placeCards(props, seating, space)
  const dots = dotsOf(props, seating)
  const smallDotsFirst = dots.toSorted((a, b) => Number(b.shape === 'small') - Number(a.shape === 'small'))
  const { labels, legend } = nameDots(dots, space)

  return (
    <div class="network">
      <svg
        class={`ring${isCrowded ? ' crowded' : ''}`}
        viewBox={`${bounds.x - bounds.width / 2} ${bounds.y - bounds.height / 2} ${bounds.width} ${bounds.height}`}
        style={{ fontSize: space.fontSize, ...(isPhone && { maxWidth: phoneWidth * phoneScale }) }}
        role="group"
        aria-label="Members"
      >
        {groups.map(({ members: inside, hue }, i) => (
          <path class={`quorum-${i}`} style={{ '--hue': hue }} d={outlineOf(seating, inside, marginOf(seating, i))} />
        ))}
        {seating.links().map((link) => (
          <Link {...link} />
        ))}
        {walls.map((wall) => (
          <Wall corners={wall} part={part} />
        ))}
        {cards.map(({ owner, box }) => (
          <path class="tether" d={`M${xy(box)}L${xy(seating.place(owner))}`} />
        ))}
        {scheduler !== undefined && <SchedulerMark held={heldAt(record, at)} place={scheduler} />}
        {members.map((id) => (
          <Member
            {...props}
            key={id}
            id={id}
            seating={seating}
            space={space}
            isInBoth={commonTo(groups).includes(id)}
          />
        ))}
        {cards.map((card) => (
          <CardMark card={card} />
        ))}
        {smallDotsFirst.map((dot) => (
          <DotMark dot={dot} selectMessage={selectMessage} />
        ))}
        {labels.map((label) => (
          <LabelMark label={label} />
        ))}
      </svg>
      <p class="key">
        <QuorumKey groups={groups} />
        {[...legend].map(([text, dot]) => (
          <DotKey dot={dot} text={text} />
        ))}
        {walls.length > 0 && <WallKey text={seating.isPartitioned ? 'partition' : 'link is cut'} />}
      </p>
    </div>
  )
}

function discRadius(memberCount: number): number {
  if (memberCount >= crowdedFrom) return 20
  return memberCount > 5 ? 23 : 27
}

/** A phone lacks height. The ring gets flatter instead of smaller, so that its text stays readable. */
function flattened({ record: { members }, height, scene, below = 290 }: RingProps): Ellipse {
  const count = members.length
  // The ring is `span` vertical semi-axes high, plus 120 units for the discs and their status texts.
  const span = count % 2 === 0 ? 2 : 1 + Math.cos(Math.PI / count)
  const free = height - below - (scene?.quorums === undefined ? 0 : keyHeight)
  const fittingAxis = (free / phoneScale - 120) / Math.max(1, span)

  const axisMin = count > 3 ? 64 : 48
  return { width: phoneWidth, axes: { x: 164, y: Math.min(round.axes.y, Math.max(axisMin, fittingAxis)) } }
}

/** The box around the members and their status texts. A tall picture adds a margin for cards. */
function boundsOf(seating: Seating, { isPhone = false, height }: RingProps): Box {
  const margin = isPhone ? 0 : 12
  // The top edge is at -40 with the margin, and at -22 without. On a phone, only a ring of five needs the margin: the
  // top member's neighbors leave no space for its card.
  const top = height < 500 || (isPhone && seating.seats.length !== 5) ? -22 : -40
  const bottom = Math.max(...seating.seats.map((id) => seating.place(id).y)) + (isPhone ? 62 : 60)
  return { x: seating.center.x, y: (top + bottom) / 2, width: seating.ellipse.width + 2 * margin, height: bottom - top }
}

/** Keeps labels off a wall, by reserving small squares along it. */
function reserveWall(corners: readonly Place[], space: Space): void {
  for (const [i, to] of corners.entries()) {
    const from = corners[i - 1] ?? to
    const length = distance(from, to)
    for (let way = 5; way < length; way += 10) space.take(square(between(from, to, way / length), 8))
  }
}

function Wall({ corners, part }: Pick<PictureProps, 'part'> & { readonly corners: readonly Place[] }): JSX.Element {
  const d = `M${corners.map(xy).join('L')}`
  return (
    <g class={`wall ${part('wall')}`}>
      <path d={d} />
      <path class="bricks" d={d} />
    </g>
  )
}

function WallKey({ text }: { readonly text: string }): JSX.Element {
  return (
    <span>
      <i class="wall-key" /> {text}
    </span>
  )
}

/** Counts the messages that have left and have not arrived. */
function heldAt({ messages }: Recorded, at: number): number {
  return messages.filter(({ from, to, sent, arrives = Infinity }) => from !== to && sent <= at && arrives > at).length
}
