import { describe, expect, test } from 'vitest'
import { protocolNamed } from '../protocols.ts'
import { scenarioOf } from './scenario.ts'

// The file of `synod simulate --scenario`, here s.json, is written by hand, so each error names the wrong field. A
// fault begins `at` a time and lasts `for` a duration, and `a>b` is the link from node a to node b.

describe('an invalid scenario is reported with the path of the error', () => {
  const period = { at: 0, for: 10 }
  /** A scenario in which a valid fault is followed by this one. */
  const withSecondFault = (second: object) => ({ nodes: 3, faults: [{ type: 'crash', ...period, node: 'a' }, second] })

  const invalidScenarios: { name: string; scenario: unknown; message: string }[] = [
    { name: 'a list', scenario: [], message: 's.json: expected an object, not []' },
    {
      name: 'an unknown field',
      scenario: { node: 3 },
      message: 's.json.node is unknown: the valid fields are nodes, duration',
    },
    {
      name: 'a field that every object inherits',
      scenario: { constructor: 3 },
      message: 's.json.constructor is unknown',
    },
    {
      name: 'a fractional node count',
      scenario: { nodes: 2.5 },
      message: 's.json.nodes: expected an integer from 1 to 26, not 2.5',
    },
    {
      name: 'a duration that is not a number',
      scenario: { duration: '1 s' },
      message: 's.json.duration: expected a number from 1 to 86400000, not "1 s"',
    },
    {
      name: 'an unknown fault type to leave out',
      scenario: { without: ['quake'] },
      message: 's.json.without[0]: expected one of partition, ',
    },
    {
      name: 'faults without nodes',
      scenario: { faults: [] },
      message: 's.json: expected "nodes" together with "faults"',
    },
    {
      name: 'both faults and without',
      scenario: { nodes: 3, faults: [], without: [] },
      message: 's.json: expected either "without"',
    },
    {
      name: 'a fault without a type',
      scenario: withSecondFault({ at: 0 }),
      message: 's.json.faults[1].type is missing',
    },
    {
      name: 'an unknown fault',
      scenario: withSecondFault({ type: 'quake' }),
      message: 's.json.faults[1].type: expected one of partition, ',
    },
    {
      name: 'a fault with a missing field',
      scenario: withSecondFault({ type: 'stall', node: 'a', at: 0 }),
      message: 's.json.faults[1].for is missing',
    },
    {
      name: 'a fault with an extra field',
      scenario: withSecondFault({ type: 'stall', ...period, node: 'a', share: 1 }),
      message: 's.json.faults[1].share is unknown: the valid fields are type, at, for, node',
    },
    {
      name: 'an unknown node',
      scenario: withSecondFault({ type: 'wipe', ...period, node: 'd' }),
      message: 's.json.faults[1].node: expected one of a, b, c, not "d"',
    },
    {
      name: 'an unknown link',
      scenario: withSecondFault({ type: 'reordering', ...period, links: ['a>b', 'a>a'] }),
      message: 's.json.faults[1].links[1]: expected one of a>b, ',
    },
    {
      name: 'a fault after the end',
      scenario: { ...withSecondFault({ type: 'jump', at: 50, node: 'a', by: 1 }), duration: 50 },
      message: 's.json.faults[1]: expected a fault that begins before 50 ms',
    },
    {
      name: 'no link',
      scenario: withSecondFault({ type: 'reordering', ...period, links: [] }),
      message: 's.json.faults[1].links: expected at least one link',
    },
    {
      name: 'a share above 1',
      scenario: withSecondFault({ type: 'loss', ...period, links: ['a>b'], share: 2 }),
      message: 's.json.faults[1].share: expected a number from 0 to 1, not 2',
    },
    {
      name: 'a distribution with an unknown field',
      scenario: withSecondFault({
        type: 'latency',
        ...period,
        links: ['a>b'],
        latency: { kind: 'uniform', min: 1, mean: 2 },
      }),
      message: 's.json.faults[1].latency.mean is unknown: the valid fields are kind, min, max',
    },
    {
      name: 'a blackout that exempts an unknown node',
      scenario: withSecondFault({ type: 'blackout', ...period, except: ['z'] }),
      message: 's.json.faults[1].except[0]: expected one of a, b, c',
    },
    {
      name: 'an unknown setting',
      scenario: { settings: { raft: { preVotes: true } } },
      message: 's.json.settings.raft.preVotes is unknown: the valid fields are electionTimeoutMin',
    },
    {
      name: 'a setting of the wrong type',
      scenario: { settings: { raft: { preVote: 1 } } },
      message: 's.json.settings.raft.preVote: expected a boolean, not 1',
    },
  ]

  for (const { name, scenario, message } of invalidScenarios) {
    test(name, () => {
      expect(() => scenarioOf('s.json', scenario, protocolNamed('raft'))).toThrow(message)
    })
  }
})
