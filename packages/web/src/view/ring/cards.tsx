// A card is a small note beside a member on the playground's ring. It shows either a client's request to that member,
// or the member's tally: the votes that it has counted so far.
//
// The functions here share these props:
// - `record` is the recorded run, and `at` is the moment that is drawn.
// - `scene` is the current step of a lesson. It is undefined in free play, where there is no lesson.
// - `part` returns the CSS class of a card that the lesson highlights.
//
// `lookAt` returns a member's visible state. `seating` has the members' places, and `space` lists the areas that are
// taken. A card has a graphic at its top, the _head_, and two lines of text. Lengths are in SVG units.

import type { NodeId } from 'synod/internal/core'
import type { PictureProps } from '../../pictures/picture.ts'
import { lookAt, type Call } from '../../recording/recording.ts'
import { cardCost } from './card-cost.ts'
import { ClientHead, Pips, type Card } from './card-mark.tsx'
import { decisionToTell, outcomeOf, shownCalls } from './client-calls.ts'
import { dotsOf } from './messages.tsx'
import type { Seating } from './seating.ts'
import { between } from './geometry.ts'
import { square, type Box, type Space } from './space.ts'

/** A longer line of a client's card is shortened to this many characters. */
const textMax = 16
/** How much wider and higher a card's box is than its contents. */
const cardPadding = 10

/** Cards keep this far from the center of a message's dot, of a small dot, and of a point on a trail. */
const clearance = { dot: 14, smallDot: 5, trail: 6 }
/** The points that stand for a message's trail, as shares of the way from its start to the dot. */
const trailShares = [0.2, 0.4, 0.6, 0.8]

export interface CardsProps extends PictureProps {
  /**
   * How many votes are needed, by the name of what is counted, such as `promises`. This overrides the tally's own
   * number in runs whose settings choose the quorum sizes, because a member's state does not show those settings.
   */
  readonly needs?: Readonly<Record<string, number>>
}

/** A card that has no place yet. */
interface Draft extends Omit<Card, 'box'> {
  readonly headWidth: number
}

/** Makes the cards for the current moment, and reserves a place in `space` for each. */
export function placeCards(props: CardsProps, seating: Seating, space: Space): readonly Card[] {
  const messageBoxes = messageBoxesOf(props, seating)

  // Earlier cards get better places. The members at the bottom have the least space around them, so they go first.
  const lowestFirst = (a: NodeId, b: NodeId): number => seating.place(b).y - seating.place(a).y
  const tallyCards = props.record.members
    .toSorted(lowestFirst)
    .flatMap((owner) => tallyCard(props, owner, space.fontSize) ?? [])
  const clientCards = shownCalls(props)
    .toSorted((a, b) => lowestFirst(a.node, b.node))
    .map((call) => clientCard(props, call, space.fontSize))

  const place = ({ headWidth, ...card }: Draft): Card => {
    // The empty first line leaves space for the head.
    const { width, height } = space.sizeOf(['', ...card.lines])
    const size = { width: Math.max(width, headWidth) + cardPadding, height: height + cardPadding }

    // The best place is near the owner, has a low `cardCost`, and covers little of the drawing and the messages.
    return {
      ...card,
      box: space.takeBest(seating.place(card.owner), size, cardCost(seating, card.owner), messageBoxes),
    }
  }
  return [...tallyCards, ...clientCards].map(place)
}

/** For example, "2 votes, needs 3". Undefined if the member is not counting anything. */
function tallyCard({ record, at, part, needs }: CardsProps, owner: NodeId, fontSize: number): Draft | undefined {
  const tally = lookAt(record, owner, at)?.tally
  if (tally === undefined) return undefined

  const { of: pluralNoun, from: voters } = tally
  const needed = needs?.[pluralNoun] ?? tally.needed
  const noun = voters.length === 1 ? pluralNoun.replace(/s$/, '') : pluralNoun
  const isEnough = voters.length >= needed

  // A pip is the small circle for one vote.
  const pipSize = fontSize + 4
  return {
    owner,
    classes: `${isEnough ? 'is-ok' : 'is-open'} ${part('tally', owner)}`,
    head: <Pips tally={{ ...tally, needed }} size={pipSize} />,
    headWidth: pipSize * Math.max(needed, voters.length) + 4,
    lines: [`${voters.length} ${noun}`, isEnough ? 'enough' : `needs ${needed}`],
  }
}

/** A client's request (a call), and its outcome so far. */
function clientCard({ record, at, part }: CardsProps, call: Call, fontSize: number): Draft {
  // `decision` is one of:
  // - undefined, if the protocol is not one that decides a single value
  // - '', if it is, but this member has not decided yet
  // - the value that the member has decided
  // In the last two cases, the card says "wants", because another client's value may win.
  const decision = decisionToTell(record, call.node, at)
  const request = decision === undefined ? call.text : `wants ${call.text}`
  // `status` is a CSS class, and `outcome` a text such as "waiting".
  const [status, outcome] = outcomeOf(call, at, decision)

  return {
    owner: call.node,
    // A card that reports a decision gets the color of the decided value.
    value: status === 'is-ok' ? decision : undefined,
    classes: `${status} ${part('client', `call-${record.calls.indexOf(call)}`)}`,
    head: <ClientHead size={fontSize} />,
    // The width of the client's symbol and the word "client".
    headWidth: 4.6 * fontSize,
    lines: [shortened(request), shortened(outcome)],
  }
}

/**
 * The boxes that messages and their trails will cover when a lesson's step has finished its animation. Cards avoid
 * these instead of the current positions, so that they stay still during the animation.
 */
function messageBoxesOf(props: PictureProps, seating: Seating): readonly Box[] {
  if (props.scene === undefined) return []

  return dotsOf({ ...props, at: props.scene.at }, seating).flatMap(({ start, place, shape }) => {
    // A small dot, such as a heartbeat, has no trail.
    if (shape === 'small') return [square(place, clearance.smallDot)]

    const trail = trailShares.map((share) => square(between(start, place, share), clearance.trail))
    return trail.concat(square(place, clearance.dot))
  })
}

function shortened(text: string): string {
  return text.length > textMax ? `${text.slice(0, textMax - 1)}…` : text
}
