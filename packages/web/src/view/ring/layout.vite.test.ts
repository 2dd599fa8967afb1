import { expect, test } from 'vitest'
import { round } from '../ring-parts.tsx'
import { placeLabels, type Dot } from './messages.tsx'
import { neighbors, Seating } from './seating.ts'
import { crosses, Space } from './space.ts'

// The geometry of the playground's ring of members: the walls that show a partition, and the labels of the messages
// in flight (the dots).

const fontSize = 13

// `ab|cde` means that a and b are cut off from c, d and e.
test.each(['a|b', 'a|bc', 'a|b|c', 'ac|bd', 'ab|cde', 'ae|bcd', 'bd|ace', 'a|c|bde', 'ad|be|cfg'])(
  'in the partition %s, a wall stands between exactly the members that cannot reach each other',
  (partition) => {
    const members = partition.replaceAll('|', '').split('').toSorted()
    const pairs = members.flatMap((one, i) => members.slice(i + 1).map((other) => [one, other] as const))
    const cut = pairs.filter((pair) => !partition.split('|').some((side) => pair.every((id) => side.includes(id))))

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
  const place = { x: 0, y: 0 }
  const message = { kind: 'asks', text: '', from: 'a', to: 'b', sent: 0, arrives: 1, isMissed: false } as const
  const names = Array.from({ length: 9 }, (_, i) => `prepare ${i}`)
  const dots = names.map((name): Dot => ({
    message,
    name,
    start: place,
    place,
    hue: '',
    shape: 'request',
    isLit: false,
  }))

  // All dots are at one point in a flat strip, which has space for one label on each side.
  const { labels, legend } = placeLabels(dots, new Space({ ...place, width: 300, height: 24 }, fontSize))

  expect(labels.map(({ dot }) => dot.name)).toEqual(names.slice(0, 2))
  // These dots all look the same, so the legend adds the link to each name.
  expect([...legend.keys()]).toEqual(names.slice(2).map((name) => `${name} (a→b)`))
})

test('small dots share one entry in the legend', () => {
  const place = { x: 0, y: 0 }
  const message = { kind: 'other', text: '', from: 'a', to: 'b', sent: 0, arrives: 1, isMissed: false } as const
  const dots = ['heartbeat', 'round 2', 'heartbeat'].map((name): Dot => ({
    message,
    name,
    start: place,
    place,
    hue: '',
    shape: 'small',
    isLit: false,
  }))

  const { legend } = placeLabels(dots, new Space({ ...place, width: 300, height: 24 }, fontSize))

  expect([...legend.keys()]).toEqual(['heartbeat or round 2'])
})
