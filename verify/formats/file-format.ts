import { DiskError, present, type Disk } from '../../packages/synod/src/core/index.ts'
import { versionAt, type Format } from './format.ts'

/** How a member writes and reads one of its files. */
export interface FileAccess {
  write(disk: Disk): void
  read(disk: Disk, done: (value: unknown) => void): void
}

/** A file of a member's directory. Each has its version after a magic of eight bytes. */
export function fileFormat(name: string, value: unknown, access: FileAccess): Format {
  const files = new Map<string, Uint8Array>()
  access.write(memoryDisk(files))
  const written = present(files.get(name), `the file ${name} was written`)

  const decode = (bytes: Uint8Array): unknown => {
    let found: unknown
    access.read(memoryDisk(new Map([[name, bytes]])), (outcome) => (found = outcome))
    if (found instanceof Error) throw found
    return found
  }

  return {
    name: `${name}-file`,
    version: versionAt(8, written),
    samples: [{ name, value, encode: () => written, decode }],
  }
}

/** A disk that completes each operation within the call. */
function memoryDisk(files: Map<string, Uint8Array>): Disk {
  const missing = new DiskError('not-found', 'no such file')
  return {
    list: (done) => done([...files.keys()]),
    size: (name, done) => done(files.get(name)?.length ?? missing),
    read: (name, offset, length, done) => done(files.get(name)?.slice(offset, offset + length) ?? missing),
    allocate(name, size, done) {
      files.set(name, new Uint8Array(size))
      done(undefined)
    },
    write(name, offset, bytes) {
      const before = files.get(name) ?? new Uint8Array(0)
      const after = new Uint8Array(Math.max(before.length, offset + bytes.length))
      after.set(before)
      after.set(bytes, offset)
      files.set(name, after)
      return undefined
    },
    sync: (_name, done) => done(undefined),
    rename(from, to, done) {
      const bytes = files.get(from)
      if (bytes === undefined) return done(missing)
      files.delete(from)
      files.set(to, bytes)
      done(undefined)
    },
    remove: (name, done) => done(files.delete(name) ? undefined : missing),
    syncDirectory: (done) => done(undefined),
  }
}
