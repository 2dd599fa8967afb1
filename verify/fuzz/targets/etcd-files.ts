import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { gunzipSync } from 'node:zlib'
import { WireError } from '../../../packages/synod/src/wire/index.ts'
import { replay } from '../../../packages/server/src/snapshots/etcd-replay.ts'
import { NotReplayable } from '../../../packages/server/src/snapshots/etcd-requests.ts'
import { readWal } from '../../../packages/server/src/snapshots/etcd-wal.ts'
import { readSnapshot } from '../../../packages/server/src/snapshots/read-snapshot.ts'
import { SnapshotUnusable } from '../../../packages/server/src/snapshots/snapshot-unusable.ts'
import { writeSnapshot } from '../../../packages/server/src/snapshots/write-snapshot.ts'
import { ReplicatedStore } from '../../../packages/synod/src/store/index.ts'
import { mutate, overwrite, type Draw } from '../draw.ts'
import { withFiles } from '../scratch.ts'
import { accepts, type Targets } from '../target.ts'
import { samplesOf } from './formats.ts'

const pageBytes = 4096

function recorded(name: string): Buffer {
  return gunzipSync(readFileSync(`packages/server/testdata/snapshots/etcd-${name}.gz`))
}

/** A database with users and roles, which the recorded ones lack. */
function savedBySynod(folder: string): Buffer {
  const machine = new ReplicatedStore()
  const sink = machine.install()
  sink.write(samplesOf('store-snapshot-with-users')[0] ?? new Uint8Array(0))
  sink.finish()
  writeSnapshot(machine.store, join(folder, 'db'))
  return readFileSync(join(folder, 'db'))
}

const databases = [recorded('3.5.db'), await withFiles({}, savedBySynod)]
const wal = recorded('3.7-killed.wal')
const walName = `${'0'.repeat(16)}-${'0'.repeat(16)}.wal`
const { requests } = await withFiles({ [walName]: wal }, (folder) => readWal(folder, 0))

/** Keeps the pages in their places, and edits where a page has content: most of a database is zeros. */
function damaged(draw: Draw, database: Uint8Array): Uint8Array {
  const copy = Uint8Array.from(database)
  for (let edits = draw.below(4); edits > 0; edits--) {
    const at = draw.below(Math.floor(copy.length / pageBytes)) * pageBytes
    const page = copy.subarray(at, at + pageBytes)
    overwrite(draw, page.subarray(0, draw.chance(0.3) ? 64 : page.findLastIndex((byte) => byte !== 0) + 1))
  }
  return draw.chance(0.02) ? copy.subarray(0, draw.below(copy.length)) : copy
}

/** The files that `synod snapshot restore` imports. */
export const etcdFileTargets: Targets = {
  bbolt: {
    input: (draw) => damaged(draw, draw.of(databases)),
    run: (db, draw) =>
      withFiles({ db }, async (folder) => {
        const options = { skipHashCheck: true, bumpRevision: draw.of([0, 1000]) }
        try {
          await readSnapshot(join(folder, 'db'), options)
          return true
        } catch (error) {
          if (error instanceof SnapshotUnusable) return false
          throw error
        }
      }),
  },
  'etcd-wal': {
    input: (draw) => mutate(draw, wal, [wal]),
    run: (input, draw) =>
      withFiles({ [walName]: input }, (folder) => accepts(() => readWal(folder, draw.below(40)), WireError)),
  },
  // The WAL's checksums would stop edited requests, so these are replayed directly.
  'etcd-request': {
    input: (draw) => mutate(draw, draw.of(requests), requests),
    run: (input) => accepts(() => replay(new ReplicatedStore().store, [input], false), WireError, NotReplayable),
  },
}
