import { expect, test } from 'vitest'
import { round } from '../ring-parts.tsx'
import { placeLabels } from './labels.tsx'
import type { Dot } from './messages.tsx'
import { neighbors, Seating } from './seating.ts'
import { crosses } from './geometry.ts'
import { Space } from './space.ts'

// The geometry of the playground's ring of members: the walls that show a partition, and the labels of the messages
// in flight (the dots).

const fontSize = 13
const origin = { x: 0, y: 0 }

/** A dot at the origin, for a message from a to b. */
function dotAtOrigin(name: string, kind: Dot['message']['kind'], shape: Dot['shape']): Dot {
  const message = { kind, text: '', from: 'a', to: 'b', sent: 0, arrives: 1, isMissed: false }
  return { message, name, start: origin, place: origin, hue: '', shape, isLit: false }
}

/** A flat strip around the origin, which has space for one label on each side of it. */
function spaceForTwoLabels(): Space {
  return new Space({ ...origin, width: 300, height: 24 }, fontSize)
}

// `ab|cde` means that a and b are cut off from c, d and e.
test.each(['a|b', 'a|bc', 'a|b|c', 'ac|bd', 'ab|cde', 'ae|bcd', 'bd|ace', 'a|c|bde', 'ad|be|cfg'])(
  'in the partition %s, a wall stands between exactly the members that cannot reach each other',
  (partition) => {
    const members = partition.replaceAll('|', '').split('').toSorted()
    const pairs = members.flatMap((one, i) => members.slice(i + 1).map((other) => [one, other] as const))
    const sideOf = (member: string): string | undefined => partition.split('|').find((side) => side.includes(member))
    const cut = pairs.filter(([one, other]) => sideOf(one) !== sideOf(other))

    const cutLinks = new Set(cut.map((pair) => pair.join('>')))
    const discRadius = 27

    // `round` is the ring's default shape.
    const seating = new Seating(members, cutLinks, round, discRadius)

    // A wall is a list of corners. `neighbors` pairs them into segments, and also the last with the first, which is
    // dropped.
    const walls = seating.walls().flatMap((corners) => neighbors(corners).slice(0, -1))
    const walled = pairs.filter(([one, other]) =>
      walls.some((wall) => crosses(wall, [seating.place(one), seating.place(other)])),
    )

    expect(walled).toEqual(cut)
  },
)

test('a message without space for a label is named in the legend', () => {
  const names = Array.from({ length: 9 }, (_, i) => `prepare ${i}`)
  const dots = names.map((name) => dotAtOrigin(name, 'asks', 'request'))

  const { labels, legend } = placeLabels(dots, spaceForTwoLabels())

  expect(labels.map(({ dot }) => dot.name)).toEqual(names.slice(0, 2))
  // These dots all look the same, so the legend adds the link to each name.
  expect([...legend.keys()]).toEqual(names.slice(2).map((name) => `${name} (a→b)`))
})

test('small dots share one entry in the legend', () => {
  const dots = ['heartbeat', 'round 2', 'heartbeat'].map((name) => dotAtOrigin(name, 'other', 'small'))

  const { legend } = placeLabels(dots, spaceForTwoLabels())

  expect([...legend.keys()]).toEqual(['heartbeat or round 2'])
})
