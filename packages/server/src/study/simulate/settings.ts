import { integerIn, positiveNumber } from '../../config/options.ts'
import type { Setting } from '../../config/options.ts'

/** The options of `synod simulate`. */
export interface SimulateOptions {
  readonly seeds?: number
  readonly seed?: number
  readonly seedIndex?: number
  readonly seedCount?: number
  readonly hours?: number
  readonly jobs?: number
  readonly scenario?: string
  readonly artefact?: string
  readonly quiet?: boolean
  readonly verbose?: boolean
  readonly svg?: string
  readonly json?: boolean
}

export const seedMax: number = 2 ** 31 - 1

/**
 * The flags of `synod simulate`. Other commands also read their settings from environment variables. That is turned off
 * for all of these (`environment: false`, at the end), so that a variable cannot change a campaign unnoticed.
 */
export const simulateSettings: readonly Setting[] = [
  {
    flag: '--seeds',
    argument: 'count',
    parse: integerIn(1, seedMax),
    description:
      'Number of seeds to run, starting at 1 or at --seed (default: 100, or fewer for a first look; see below)',
  },
  {
    flag: '--seed',
    argument: 'number',
    parse: integerIn(1, seedMax),
    description: 'First seed. Without --seeds or --hours, runs only this seed and prints its timeline',
  },
  {
    flag: '--seed-index',
    argument: 'number',
    parse: integerIn(0, seedMax),
    description: "This machine's number, from 0, when several machines share a campaign",
  },
  {
    flag: '--seed-count',
    argument: 'count',
    parse: integerIn(1, seedMax),
    description: 'Number of seeds per machine, for --seed-index',
  },
  {
    flag: '--hours',
    argument: 'count',
    parse: positiveNumber,
    description: 'Run seeds until this many hours have been simulated',
  },
  {
    flag: '--jobs',
    argument: 'count',
    parse: integerIn(1, 1024),
    description: 'Number of threads (default: one per core)',
  },
  { flag: '--scenario', argument: 'file', description: 'JSON file that fixes the nodes, load, faults or settings' },
  {
    flag: '--artefact',
    argument: 'file',
    description:
      'Replay this file, which may also come from `synod explore`. With --seed, --seeds, --hours or --scenario, the new file in which to save a failed run (default: ./synod-<protocol>-<seed>.json)',
  },
  {
    flag: '--svg',
    argument: 'file',
    description:
      "Plot the protocol's measurements, if it has any (failure-detectors: detection time against mistake rate)",
  },
  { flag: '--quiet', description: 'Omit node logs and responses from the timeline' },
  { flag: '--verbose', description: 'List every fault, check, coverage goal and measurement, with counts' },
  { flag: '--json', description: 'Print the result as one JSON object' },
].map((setting) => Object.assign({ environment: false }, setting))

export const simulateHelp = `
Each seed generates one run, with its own nodes, client requests and faults.
With no flag but --jobs, --quiet or --verbose, a built-in protocol runs only as
many seeds as take about ten seconds. That number is fixed for each protocol, so
the result does not depend on the machine.

A scenario file fixes parts of every run. It is a JSON object with any of:
  nodes     number of nodes, which are named a, b, c, ...
  duration  how long faults and clients are active, in milliseconds
  load      operations per second, from all clients together
  without   list of fault types to leave out, or "all"
  faults    the exact faults to inject, written as in a replay file
  settings  protocol settings, written as in a replay file
Explicit faults can exceed what a protocol tolerates, and so cause a violation.

Ctrl-C prints the coverage so far. While a failing run is being shrunk, it saves
the smallest run found so far.

Exit codes:
  0    no violation
  1    an invariant was violated
  2    invalid arguments or file
  130  interrupted

Examples:
  synod simulate                                    # a first look at Raft
  synod simulate paxos --verbose
  synod simulate raft --hours 10 --jobs 8
  synod simulate multi-paxos --seeds 500
  synod simulate failure-detectors --svg quality.svg
  synod simulate --seed-index 3 --seed-count 1000   # seeds 3001 to 4000
  synod simulate --seed 17                          # one run, in detail
  synod simulate --artefact synod-raft-17.json      # replay a failed run
  synod simulate ./paxos.ts                         # your own protocol
  echo '{"nodes":3,"without":["wipe","bitFlip"]}' > calm.json
  synod simulate --scenario calm.json --seeds 1000`
