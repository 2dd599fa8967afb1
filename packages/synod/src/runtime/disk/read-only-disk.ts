import { close, open, read, readdir, stat } from 'node:fs'
import { join } from 'node:path'
import { DiskError, type Disk } from '../../core/index.ts'

type Done = (error: DiskError | undefined) => void

/** A read-only view of a member's data directory. The member may be running. */
export class ReadOnlyDisk implements Disk {
  private readonly directory: string

  constructor(directory: string) {
    this.directory = directory
  }

  /** Like the writable disk, this leaves out names that begin with a dot. */
  list(done: (outcome: readonly string[] | DiskError) => void): void {
    readdir(this.directory, (error, names) => {
      if (error === null) done(names.filter((name) => !name.startsWith('.')))
      else done(toDiskError(error))
    })
  }

  size(name: string, done: (outcome: number | DiskError) => void): void {
    stat(join(this.directory, name), (error, stats) => done(error === null ? stats.size : toDiskError(error)))
  }

  read(name: string, offset: number, length: number, done: (outcome: Uint8Array | DiskError) => void): void {
    open(join(this.directory, name), 'r', (openError, descriptor) => {
      if (openError !== null) {
        done(toDiskError(openError))
        return
      }

      const bytes = new Uint8Array(length)
      let filled = 0
      const closeWith = (outcome: Uint8Array | DiskError): void => {
        close(descriptor, (error) => done(error === null ? outcome : toDiskError(error)))
      }

      // A read may return fewer bytes than requested. It returns none at the end of the file.
      const readMore = (): void => {
        read(descriptor, bytes, filled, length - filled, offset + filled, (error, count) => {
          if (error !== null) {
            closeWith(toDiskError(error, 'unreadable'))
            return
          }

          filled += count
          if (count > 0 && filled < length) readMore()
          else closeWith(bytes.subarray(0, filled))
        })
      }
      readMore()
    })
  }

  allocate(_name: string, _size: number, done: Done): void {
    done(readOnlyError())
  }

  write(): DiskError {
    return readOnlyError()
  }

  sync(_name: string, done: Done): void {
    done(readOnlyError())
  }

  rename(_from: string, _to: string, done: Done): void {
    done(readOnlyError())
  }

  remove(_name: string, done: Done): void {
    done(readOnlyError())
  }

  syncDirectory(done: Done): void {
    done(readOnlyError())
  }
}

/** `codeForEio` is 'unreadable' when a file's contents are being read, because EIO then means a damaged sector. */
function toDiskError(error: NodeJS.ErrnoException, codeForEio: 'io' | 'unreadable' = 'io'): DiskError {
  if (error.code === 'ENOENT') return new DiskError('not-found', error.message, error)
  if (error.code === 'EIO') return new DiskError(codeForEio, error.message, error)
  return new DiskError('io', error.message, error)
}

function readOnlyError(): DiskError {
  return new DiskError('io', 'the directory is opened read-only')
}
