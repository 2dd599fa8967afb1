import type { JSX } from 'preact'
import type { PictureProps } from '../pictures/picture.ts'
import type { Recorded } from '../recording/recording.ts'
import { latest } from '../recording/sorted.ts'
import { commonTo, groupsOf, QuorumKey } from './quorums.tsx'
import { Link, round, SchedulerMark, type Ellipse, type Place } from './ring-parts.tsx'
import { CardMark, placeCards, type CardsProps } from './ring/cards.tsx'
import { Member, reserveMember, type MemberProps } from './ring/member.tsx'
import { DotKey, DotMark, dotsOf, LabelMark, placeLabels } from './ring/messages.tsx'
import { marginOf, outlineOf } from './ring/outline.ts'
import { Seating } from './ring/seating.ts'
import { between, distance, Space, square, xy, type Box } from './ring/space.ts'

/** From this many members on, discs are smaller, and have neither a status text nor cards. */
const crowdedFrom = 8
/** The ring's width on a phone, in SVG units. */
const phoneWidth = 496
/** Pixels per SVG unit on a phone. */
const phoneScale = 0.72
/** The height in pixels of a line of the legend on a phone. */
const legendLineHeight = 17
/** The height in SVG units that the top and bottom discs, with their status texts, add to the ring on a phone. */
const discsHeight = 120
/** The size of the scheduler's box, in SVG units. */
const schedulerSize = { width: 112, height: 48 }

interface RingProps extends CardsProps, Pick<MemberProps, 'timerSpan'> {
  /** On a phone, the height in pixels that the rest of the picture needs. */
  readonly below?: number
}

/**
 * Draws the members of a recorded run in a ring, at the moment `at`. Most pictures of a protocol include it. It has:
 *
 * - a disc for each member, and a dot for each message in flight;
 * - a wall wherever the network is cut;
 * - an outline around each group of members that the lesson's step shows as a quorum;
 * - a card, tied to its member by a line, for each client request and each count of votes (tally).
 *
 * A lesson highlights elements by name, and `part(name)` returns a CSS class if that element is highlighted. The ring's
 * names are `member ID`, `timer ID`, `tally ID`, `client call-INDEX`, `message from-ID to-ID` and `wall`.
 */
export function Ring(props: RingProps): JSX.Element {
  const { record, at, part, selectMessage, isPhone = false } = props
  const { members } = record
  const isCrowded = members.length >= crowdedFrom

  // First place the members and the walls.
  const cutLinks = latest(record.cuts, at)?.links ?? new Set<string>()
  const seating = new Seating(members, cutLinks, isPhone ? phoneEllipse(props) : round, discRadius(members.length))
  const bounds = boundsOf(seating, props)
  const walls = seating.walls()
  const groups = groupsOf(props)

  // `space` tracks the areas that are taken, so that no card or label is placed on top of them.
  const space = new Space(bounds, /* fontSize */ isPhone ? 16 : 13)
  for (const id of members) reserveMember({ ...props, id, seating, space })
  for (const wall of walls) reserveWall(wall, space)

  // In the lesson on the FLP impossibility result, a hostile scheduler delays messages. Its box stands in the middle,
  // or in a corner on a phone, where the ring is flat.
  const schedulerPlace = isPhone ? { x: 70, y: 16 } : seating.center
  const scheduler = record.scheduler && space.take({ ...schedulerPlace, ...schedulerSize })

  // Cards are placed before the labels of messages, so that moving messages do not push the cards around.
  const cards = isCrowded ? [] : placeCards(props, seating, space)
  const dots = dotsOf(props, seating)
  const { labels, legend } = placeLabels(dots, space)

  // Later SVG elements cover earlier ones, so the small dots go first.
  const smallDotsFirst = dots.toSorted((a, b) => Number(b.shape === 'small') - Number(a.shape === 'small'))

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
function phoneEllipse({ record: { members }, height, scene, below = 290 }: RingProps): Ellipse {
  // If the lesson's step (`scene`) outlines quorums, the legend needs another line.
  const freePixels = height - below - (scene?.quorums === undefined ? 0 : legendLineHeight)

  // Find the vertical radius with which the ring just fits. The top member is one radius above the center. With an even
  // count, another member is as far below it. With an odd count, the lowest two are a little higher.
  const count = members.length
  const heightInRadii = count % 2 === 0 ? 2 : 1 + Math.cos(Math.PI / count)
  const fittingRadius = (freePixels / phoneScale - discsHeight) / Math.max(1, heightInRadii)

  // The ring is never taller than the usual, `round` one, and never flatter than `radiusMin`.
  const radiusMin = count > 3 ? 64 : 48
  const verticalRadius = Math.min(round.axes.y, Math.max(radiusMin, fittingRadius))
  return { width: phoneWidth, axes: { x: 164, y: verticalRadius } }
}

/** The area of the drawing: the members with their status texts, and margins for cards. */
function boundsOf(seating: Seating, { isPhone = false, height }: RingProps): Box {
  const sideMargin = isPhone ? 0 : 12

  // A tall picture gets extra space at the top. On a phone, only a ring of five does, because there the top member's
  // neighbors leave no other place for its card.
  const hasTopMargin = height >= 500 && (!isPhone || seating.seats.length === 5)
  const top = hasTopMargin ? -40 : -22

  const lowestMemberY = Math.max(...seating.seats.map((id) => seating.place(id).y))
  const discAndStatusHeight = isPhone ? 62 : 60
  const bottom = lowestMemberY + discAndStatusHeight

  // A box is given by its center.
  const width = seating.ellipse.width + 2 * sideMargin
  return { x: seating.center.x, y: (top + bottom) / 2, width, height: bottom - top }
}

/** Keeps labels off a wall, by reserving small squares along it. */
function reserveWall(corners: readonly Place[], space: Space): void {
  for (const [i, to] of corners.entries()) {
    // The first corner has no predecessor, so its segment is empty.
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

/** The number of messages between members that have been sent but not delivered at the moment `at`. */
function heldAt({ messages }: Recorded, at: number): number {
  return messages.filter(({ from, to, sent, arrives = Infinity }) => from !== to && sent <= at && arrives > at).length
}
