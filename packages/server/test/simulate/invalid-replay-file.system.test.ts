import { test } from 'vitest'
import { writeArtefact } from 'synod/internal/simulator'
import { runCommandInProcess, type Ended } from '../fixtures/processes.ts'
import { expectUsageError, temporaryFile, timedOutRaftRun } from '../fixtures/study/simulate-command.ts'

// A replay file may have been edited by hand, so `synod simulate --artefact` validates it, and names the wrong field.
// In the file, `errands` are admin operations, and `deviations` are messages that the network loses, duplicates or
// corrupts.

/** Each row replaces the text `find` in a valid replay file. */
const invalidEdits: { name: string; find: string | RegExp; replacement: string; message: RegExp }[] = [
  {
    name: 'an unknown protocol',
    find: '"raft"',
    replacement: '"zab"',
    message: /is a run of "zab", which is not a built-in protocol\. Pass the protocol's file/,
  },
  {
    name: 'an unknown fault type',
    find: '"faults":[]',
    replacement: '"faults":[{"type":"quake"}]',
    message: /plan\.faults\[0\]\.type: expected one of partition, .*not "quake"/,
  },
  {
    name: 'an excessive duration',
    find: '"duration":4000',
    replacement: '"duration":1e300',
    message: /plan\.duration: expected a number from 1 to/,
  },
  {
    name: 'a zero retry interval',
    find: '"retry":300',
    replacement: '"retry":0',
    message: /plan\.settings\.member\.retry: expected a number above 0/,
  },
  {
    name: 'journal segments that would exhaust memory',
    find: /"segmentBytes":\d+/,
    replacement: '"segmentBytes":4294967296',
    message: /plan\.settings\.member\.segmentBytes: expected .* from 1 to 16777216/,
  },
  {
    name: 'an unknown field',
    find: '"latency":{',
    replacement: '"latency":null,"x":{',
    message: /plan\.x is unknown/,
  },
  {
    name: 'no nodes',
    find: '"nodes":["a","b","c"]',
    replacement: '"nodes":[]',
    message: /plan\.nodes: expected a non-empty list of distinct nodes/,
  },
  {
    name: 'a null operation',
    find: '"operations":[]',
    replacement: '"operations":[{"at":1,"client":"c","node":"a","operation":null}]',
    message: /operations\[0\]\.operation: expected an operation of raft/,
  },
  {
    name: 'an operation on an unknown node',
    find: '"operations":[]',
    replacement: '"operations":[{"at":1,"client":"c","node":"x","operation":{"type":"get","key":"a"}}]',
    message: /operations\[0\]\.node: expected one of a, b, c/,
  },
  {
    name: 'an unknown message fate',
    find: '"deviations":[]',
    replacement: '"deviations":[{"link":"a>b","frame":1,"fate":"eaten"}]',
    message: /deviations\[0\]\.fate: expected one of lost, late, doubled, damaged/,
  },
  {
    name: 'a late message without its delay',
    find: '"deviations":[]',
    replacement: '"deviations":[{"link":"a>b","frame":1,"fate":"late"}]',
    message: /deviations\[0\]\.by is missing/,
  },
  {
    name: 'a null violation',
    find: '"violation":{',
    replacement: '"violation":null,"x":{',
    message: /violation should have an invariant and a message/,
  },
  {
    name: 'an incomplete admin operation',
    find: '"errands":[]',
    replacement: '"errands":[{"at":1}]',
    message: /plan\.errands\[0\]\.nodes is missing/,
  },
  {
    name: 'a null admin operation',
    find: '"errands":[]',
    replacement: '"errands":[{"at":1,"nodes":["a"],"type":"add","newcomers":[],"operation":null}]',
    message: /errands\[0\]\.operation: expected an admin operation of raft/,
  },
  {
    name: 'an unknown type of admin operation',
    find: '"errands":[]',
    replacement: '"errands":[{"at":1,"nodes":["a"],"type":"add","newcomers":[],"operation":{"type":"frobnicate"}}]',
    message: /errands\[0\]\.operation: expected an admin operation of raft/,
  },
  {
    name: 'an invalid name for a joining member',
    find: '"errands":[]',
    replacement:
      '"errands":[{"at":1,"nodes":["a"],"type":"add","newcomers":[{"id":"constructor","after":1}],"operation":{"type":"addVoter","id":"constructor"}}]',
    message: /newcomers\[0\]\.id: expected a node name/,
  },
]

async function replayText(text: string): Promise<Ended> {
  return runCommandInProcess(['simulate', '--artefact', temporaryFile('x.json', text)])
}

for (const { name, find, replacement, message } of invalidEdits) {
  test(`a replay file with ${name} is refused`, async () => {
    const text = writeArtefact(timedOutRaftRun()).replace(find, replacement)

    expectUsageError(await replayText(text), message)
  })
}

test("a replay file for a user's protocol that has a built-in name is refused with a hint", async () => {
  // The file looks as if it came from a protocol that is called raft, but has no settings.
  const valid = JSON.parse(writeArtefact(timedOutRaftRun())) as { plan: object }
  const text = JSON.stringify({ ...valid, plan: { ...valid.plan, settings: null } })

  expectUsageError(
    await replayText(text),
    /plan\.settings: expected an object, not null\nIf it comes from your own protocol that is also called raft, pass/,
  )
})
