import { describe, expect, test } from 'vitest'
import type { Environment, Protocol } from '../../core/index.ts'
import { search } from '../search/search.ts'
import { ActorSpace } from './actor-space.ts'
import type { SituationNode } from './system-properties.ts'
import type { Damage, System } from './system.ts'

// Goal: a search tries every loss of records that `bounds.damage` allows, and no other. Method: nodes that write three
// records at their first start, and list what each later start reads.

type Env = Environment<string, string>

interface State {
  /** The records that the node restored, joined. The bootstrap record is `0`, and `?` marks lost records. */
  read: string
  heard: string[]
}

/** At its first start, when it has read only the bootstrap record, it persists 1, 2 and 3, and sends a message to a. */
class Writer implements Protocol<State, string, string> {
  state: State = { read: '', heard: [] }
  readonly env: Env

  constructor(env: Env) {
    this.env = env
  }

  restore(record: string): void {
    this.state.read += record
  }

  start(): void {
    if (this.state.read !== '0') return

    for (const record of '123') this.env.persist(record)
    this.env.send('a', `from ${this.env.self}`)
  }

  timeout(): void {}

  receive(message: string): void {
    this.state.heard.push(message)
  }
}

/** Node a may lose records. It is told of the loss by a record `?` in their place. */
const damage: Damage<Writer> = { node: 'a', report: (node) => node.restore('?') }

/** Searches all states, and returns the distinct results of `describeNode`, each with the node's name in front. */
function observe(change: Partial<System<Writer, Env>>, describeNode: (node: SituationNode<State>) => string): string[] {
  const observed = new Set<string>()
  // This property is never satisfied. It only visits each state.
  const seen = ({ nodes }: { readonly nodes: readonly SituationNode<State>[] }): boolean => {
    for (const node of nodes) observed.add(`${node.id} ${describeNode(node)}`)
    return false
  }

  const system = { nodes: ['a', 'b'], network: 'set', sync: 'at once', bootstrap: () => ['0'] } as const
  const properties = [{ kind: 'sometimes', name: 'never', seen }] as const
  search(new ActorSpace({ ...system, make: (env: Env) => new Writer(env), properties, ...change }))
  return [...observed].toSorted()
}

describe('a damaged node', () => {
  test('loses any suffix of its records, once, and keeps its bootstrap', () => {
    const disks = observe({ bounds: { damage, crashes: 1 } }, ({ durable }) => durable.read)

    expect(disks).toEqual(['a 0123', 'a 012?', 'a 01?', 'a 0?', 'b 0123'])
  })

  test('is mentioned in the list of what the search leaves out, if no other crash is explored', () => {
    const space = new ActorSpace({
      nodes: ['a', 'b'],
      network: 'set',
      make: (env: Env) => new Writer(env),
      properties: [],
      bounds: { damage },
    })

    expect(space.leftOut()).toContain('crashes, except that a may restart once with a damaged disk')
  })

  test('may lose records in the middle, if the bounds allow gaps', () => {
    const disks = observe({ bounds: { damage: { ...damage, gaps: true } } }, ({ durable }) => durable.read)

    const hasRecordAfterLoss = (disk: string): boolean => /\?\d/.test(disk)
    expect(disks.filter(hasRecordAfterLoss)).toEqual(['a 01?3', 'a 0?23', 'a 0?3'])
  })

  test('shows properties what its disk held before', () => {
    const before = observe({ bounds: { damage } }, ({ beforeDamage }) => beforeDamage?.read ?? 'intact')

    expect(before).toEqual(['a 0123', 'a intact', 'b intact'])
  })

  test('loses its own messages, but gets one that was irrelevant before the damage', () => {
    // `dead` declares the messages that a search may drop: here, all of them until the recipient has been damaged.
    const isDamaged = ({ read }: State): boolean => read.includes('?')
    const dead = (_message: string, _from: string, state: State): boolean => !isDamaged(state)

    const heard = observe({ bounds: { damage }, dead }, ({ state }) =>
      isDamaged(state) ? `heard [${state.heard.join()}]` : 'intact',
    )

    // Both nodes have sent a message to a. After the damage, a may hear from b, but never from itself.
    expect(heard).toEqual(['a heard []', 'a heard [from b]', 'a intact', 'b intact'])
  })

  test('must be one of the nodes', () => {
    expect(() => observe({ bounds: { damage: { ...damage, node: 'c' } } }, () => '')).toThrow(
      'c is not one of the nodes',
    )
  })
})
