import { describe, expect, test } from 'vitest'
import { election, Voter, voters, type VoterEnv } from '../../../test/fixtures/explorer/election.ts'
import { ActorSpace } from './actor-space.ts'
import { search } from '../search/search.ts'

// Goal: the model checker holds a message until its sender's earlier records are durable, and finds the bug in a
// protocol that does not wait. Method: an election among three nodes, each of which persists its one vote.

describe('durable before sent', () => {
  test('holds messages until the sync, which keeps an election safe across a crash', () => {
    const space = new ActorSpace(election({ bounds: { crashes: 1 } }))

    // First make sure that the model has crashes: list the events that are possible in the initial state.
    const events = new Set<string>()
    space.starts((state) => space.successors(state.slice(), (_, event) => events.add(space.eventText(event))))
    expect([...events]).toEqual(voters.flatMap((id) => [`${id}: the timer ask fires`, `${id} crashes`]))

    const { findings } = search(space, { stop: 'never' })
    expect(findings.find(({ kind }) => kind === 'always')).toBe(undefined)
  })

  test('sending before the sync can elect two nodes', () => {
    // `sendAhead` does not wait for the sync, so b can forget a vote that it has already granted.
    const withoutWaiting = (env: VoterEnv): VoterEnv =>
      Object.assign(Object.create(env) as VoterEnv, { send: env.sendAhead.bind(env) })
    const system = election({ bounds: { crashes: 1 }, make: (env) => new Voter(withoutWaiting(env)) })

    const { findings } = search(new ActorSpace(system))

    expect(findings.find(({ kind }) => kind === 'always')?.path.map(({ event }) => event)).toEqual([
      'a: the timer ask fires',
      'b receives {"type":"ask"} from a',
      'a receives {"type":"yes"} from b',
      'b crashes',
      'b starts',
      'b: the timer ask fires',
      'c receives {"type":"ask"} from b',
      'b receives {"type":"yes"} from c',
    ])
  })
})
