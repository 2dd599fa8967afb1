import { beforeAll, expect, onTestFinished, test } from 'vitest'
import * as current from '../../packages/synod/src/api/index.ts'
import { formatVersions, present, type Codec, type Reader } from '../../packages/synod/src/core/index.ts'
import { defaultMemberOptions } from '../../packages/synod/src/member/base/options.ts'
import { freePorts } from '../free-ports.ts'
import { MixedCluster, type Engine, type Release } from './mixed-cluster.ts'
import { importNext, isolateNext, nextVersion } from './next-release.ts'

// @module-tag slow
// Its quicker twin is journal-versions.test.ts.

// Goal: "Change a format" in docs/contribute/formats.md works. Method: a second copy of the library (`next`) follows
// the recipe, and adds a field to every record and message. A cluster with real connections and directories moves to it
// member by member.
//
// In `next`, the format version is one higher. `cluster.start(name, release)` starts a member with either copy, and
// `assertProgress` writes and reads through each running member.

const next = await importNext<Release>('src/api/index.ts')
const currentVersion = formatVersions.highest
/** The value of the new field. */
const field = 0xf1e1d

// A member writes or reads whole journal segments at each start, and `replicate()` has no option for their size.
const nextOptions = await importNext<{ defaultMemberOptions: object }>('src/member/base/options.ts')
const usualSegments = { segmentBytes: defaultMemberOptions.segmentBytes }
const smallSegments = { segmentBytes: 256 * 1024 }

// If its tag is filtered out, this file is still loaded, but no hook runs. Later files share the defaults.
beforeAll(() => {
  Object.assign(defaultMemberOptions, smallSegments)
  Object.assign(nextOptions.defaultMemberOptions, smallSegments)
  return () => void Object.assign(defaultMemberOptions, usualSegments)
})

/**
 * Patches an engine's codec in the next release, so that it appends the field to each record and message. Returns a set
 * that grows as the patched decoders read. Its entries name the kind and the version, as in `record 4 with field`.
 */
async function addField(engine: Engine, codecName: string): Promise<Set<string>> {
  const module = await importNext<Record<string, Codec<unknown, unknown>>>(`src/protocols/${engine}/index.ts`)
  const codec = present(module[codecName], 'the engine has a codec')
  const old = { ...codec }
  const seen = new Set<string>()
  const readField = (what: string, input: Reader, value: unknown): unknown => {
    const found = input.version >= nextVersion ? input.u32() : undefined
    seen.add(`${what} ${input.version} ${found === field ? 'with' : 'without'} field`)
    return value
  }

  Object.assign(codec, {
    // Records are always written in the newest version, but messages in the version that the peer understands.
    record(record, out) {
      old.record(record, out)
      out.u32(field)
    },
    readRecord: (input) => readField('record', input, old.readRecord(input)),
    message(message, out) {
      old.message(message, out)
      if (out.version >= nextVersion) out.u32(field)
    },
    readMessage: (input) => readField('message', input, old.readMessage(input)),
  } satisfies Partial<Codec<unknown, unknown>>)

  onTestFinished(() => void Object.assign(codec, old))
  return seen
}

test.each([
  { engine: 'raft', codec: 'raftCodec', members: ['a', 'b', 'c'] },
  { engine: 'multi-paxos', codec: 'multiPaxosCodec', members: ['a', 'b', 'c'] },
  { engine: 'pbft', codec: 'pbftCodec', members: ['a', 'b', 'c', 'd'] },
] as const)(
  '$engine gains a field in its records and messages during a rolling upgrade',
  async ({ engine, codec, members }) => {
    // While the next release is isolated, its modules import each other, and not those of the current release.
    // `replicate` loads its modules at the first call, so the isolation must last for the whole test.
    const endIsolation = isolateNext()
    onTestFinished(endIsolation)
    const seen = await addField(engine, codec)
    const cluster = new MixedCluster(engine, members, await freePorts(members.length))
    await Promise.all(members.map(async (name) => cluster.start(name, current)))
    await cluster.assertProgress()

    const notUpgraded: string[] = [...members]
    const upgradeOne = async (): Promise<string> => {
      // The leader goes first, so that elections and PBFT's view changes involve both releases.
      const leader = notUpgraded.find((each) => cluster.leads(each))
      const name = present(leader ?? notUpgraded[0], 'a member is left')
      notUpgraded.splice(notUpgraded.indexOf(name), 1)

      // The others make progress without the member. Under PBFT, it must later verify the certificates that they relay.
      await cluster.stop(name)
      await cluster.assertProgress()
      await cluster.start(name, next)
      await cluster.assertProgress()
      return name
    }

    // The first upgraded member reads its old journal, and has only old peers.
    const first = await upgradeOne()
    expect(seen).toEqual(new Set([`record ${currentVersion} without field`, `message ${currentVersion} without field`]))

    // The old release refuses the journal that the next one has written.
    await cluster.stop(first)
    await expect(cluster.start(first, current)).rejects.toThrow(`the journal has format version ${nextVersion}`)
    await cluster.start(first, next)
    expect(seen).toContain(`record ${nextVersion} with field`)

    while (notUpgraded.length > 0) await upgradeOne()
    expect(seen).toContain(`message ${nextVersion} with field`)
    // The decoders have seen nothing but the four cases above.
    expect(seen.size).toBe(4)
    // No member has logged a report of damaged data.
    expect(cluster.damage).toEqual([])
  },
)
