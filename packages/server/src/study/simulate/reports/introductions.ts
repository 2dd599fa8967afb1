/** How `synod simulate NAME` presents a built-in protocol to a newcomer. */
export interface Introduction {
  /** The number of seeds that the command runs without flags. They take at most about ten seconds on two cores. */
  readonly seeds: number
  /** The first of these seeds. Default: 1. */
  readonly firstSeed?: number
  /** The checks that the report names as examples of those that have passed. At most four fit. */
  readonly mainChecks: readonly string[]
  /** Replaces the report's general explanation of the check `progress`, for a protocol that it does not fit. */
  readonly progress?: string
  /** The argument with which `synod play` opens the protocol's first lesson. */
  readonly lesson: string
}

// Names of checks, and one explanation of `progress`, that several protocols share.
const consensus = ['agreement', 'validity', 'integrity', 'progress']
const broadcast = [
  'IC1: all honest nodes decide the same',
  'IC2: if the sender is honest, all honest nodes decide its value',
  'progress',
]
const detection = 'once the faults end, healthy processes suspect the crashed ones, but not each other'
const ledger = 'the ledger is that of the chain'
const finality = 'what is final stays in the chain'

/** The introduction of each built-in protocol, by its name on the command line. */
export const introductions: ReadonlyMap<string, Introduction> = new Map(
  Object.entries({
    raft: {
      seeds: 4,
      mainChecks: ['election safety', 'state machine safety', 'linearizability', 'progress'],
      lesson: 'raft',
    },
    'multi-paxos': {
      seeds: 4,
      mainChecks: ['one value a slot', 'durable quorum', 'linearizability', 'progress'],
      lesson: 'multi-paxos',
    },
    pbft: {
      seeds: 2,
      // Seed 1 alone, with seven replicas and a thousand requests, would take too long.
      firstSeed: 2,
      mainChecks: ['one request is prepared for a view and a sequence number', 'linearizability', 'progress'],
      lesson: 'pbft',
    },
    paxos: { seeds: 200, mainChecks: ['agreement', 'validity', 'promises are kept', 'progress'], lesson: 'paxos' },
    'ben-or': { seeds: 150, mainChecks: consensus, lesson: 'ben-or' },
    'failure-detectors': {
      seeds: 24,
      mainChecks: ['learns from mistakes', 'nothing stale', 'a crash is detected in time', 'progress'],
      progress: detection,
      lesson: 'failure-detectors',
    },
    'perfect-failure-detector': {
      seeds: 30,
      mainChecks: ['strong accuracy', 'progress'],
      progress: detection,
      lesson: 'failure-detectors',
    },
    'chandra-toueg': { seeds: 80, mainChecks: consensus, lesson: 'chandra-toueg' },
    'chandra-toueg-strong': { seeds: 200, mainChecks: consensus, lesson: 'chandra-toueg' },
    'byzantine-generals': { seeds: 200, mainChecks: broadcast, lesson: 'byzantine-generals' },
    'byzantine-generals-signed': { seeds: 200, mainChecks: broadcast, lesson: 'byzantine-generals-signed' },
    'dolev-strong': { seeds: 200, mainChecks: broadcast, lesson: 'dolev-strong' },
    'proof-of-work': { seeds: 6, mainChecks: ['most work wins', ledger, 'progress'], lesson: 'proof-of-work' },
    'proof-of-stake': {
      seeds: 8,
      mainChecks: [finality, 'accountable safety', ledger, 'progress'],
      lesson: 'proof-of-stake',
    },
    'delegated-proof-of-stake': {
      seeds: 4,
      mainChecks: ['one final block at each height', finality, ledger, 'progress'],
      lesson: 'delegated-proof-of-stake',
    },
  }),
)
