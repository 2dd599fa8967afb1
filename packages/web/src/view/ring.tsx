import type { JSX } from 'preact'
import type { PictureProps } from '../pictures/picture.ts'
import type { Recorded } from '../recording/recording.ts'
import { latest } from '../recording/sorted.ts'
import { commonTo, groupsOf, QuorumKey } from './quorums.tsx'
import { Link, round, SchedulerMark, type Place } from './ring-parts.tsx'
import { CardMark } from './ring/card-mark.tsx'
import { placeCards, type CardsProps } from './ring/cards.tsx'
import { Member, reserveMember, type MemberProps } from './ring/member.tsx'
import { LabelMark, placeLabels } from './ring/labels.tsx'
import { DotKey, DotMark, dotsOf } from './ring/messages.tsx'
import { marginOf, outlineOf } from './ring/outline.ts'
import { Seating } from './ring/seating.ts'
import {
  boundsOf,
  crowdedFrom,
  discRadius,
  phoneEllipse,
  phoneScale,
  phoneWidth,
  type RingSizeProps,
} from './ring/size.ts'
import { between, distance, xy } from './ring/geometry.ts'
import { Space, square } from './ring/space.ts'

/** The size of the scheduler's box, in SVG units. */
const schedulerSize = { width: 112, height: 48 }

type RingProps = RingSizeProps & CardsProps & Pick<MemberProps, 'timerSpan'>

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

  // First place the members and the walls. `Seating` puts the members on an ellipse, which by default (`round`) is
  // almost a circle. `bounds` is the area of the whole picture, given by its center and its size.
  const cutLinks = latest(record.cuts, at)?.links ?? new Set<string>()
  const seating = new Seating(members, cutLinks, isPhone ? phoneEllipse(props) : round, discRadius(members.length))
  const bounds = boundsOf(seating, props)
  const walls = seating.walls()
  // The groups of members that are outlined as quorums.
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
  // `labels` are drawn beside their dots. The texts in `legend` go into the key below the picture.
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

/** Keeps labels off a wall, by reserving a small square in the middle of every 10 units of its length. */
function reserveWall(corners: readonly Place[], space: Space): void {
  for (const [i, to] of corners.entries()) {
    // The first corner has no predecessor, so its segment is empty.
    const from = corners[i - 1] ?? to
    const length = distance(from, to)
    for (let along = 5; along < length; along += 10) space.take(square(between(from, to, along / length), 8))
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
