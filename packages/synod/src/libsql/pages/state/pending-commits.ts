import { assert, present, Queue } from '../../../core/index.ts'
import type { DatabaseFile } from '../file/database-file.ts'
import { hashOfPage, newImage } from '../file/page.ts'
import type { IndexHeader } from '../file/wal-index.ts'
import type { AppliedPages, WrittenPages } from './applied-pages.ts'
import { pagesPerPart, PartEncoder, smallPagesMax } from './page-codec.ts'

/** A transaction that this member has committed to its WAL, and that the log has not applied yet. */
export interface PendingCommit extends WrittenPages {
  /** Shows the database as it was before. */
  readonly headerBefore: IndexHeader
  readonly pageCountBefore: number
  /** Whether it has every page of the database, because the members' files differ. */
  readonly isWhole: boolean
  readonly parts: number
  /** Undoing a later commit gives a page another frame. */
  readonly frames: number[]
  /** It grows as the parts are encoded. */
  readonly hashes: number[]
  /** It is right once all parts are encoded. */
  sum: number
}

/** Where a page is, and the hash that it must have. */
interface PageVersion {
  readonly frame: number
  readonly hash: number
}

/** Finds out what this member's commits have changed, and later keeps or undoes them. They follow the applied state. */
export class PendingCommits {
  private readonly file: DatabaseFile
  private readonly applied: AppliedPages
  private commits = new Queue<PendingCommit>()
  private newest: PendingCommit | undefined
  /** The pages that the commits have changed. A commit with several parts is left out, because none follows it. */
  private readonly changed = new Map<number, PageVersion>()
  /** The file's `copiedFrames` when the newest transaction began. */
  private copiedFrames = 0
  /** Its buffer has some megabytes, so it is made only for a storage that writes. */
  private lazyEncoder: PartEncoder | undefined
  private readonly before = newImage()
  private readonly unwritten = newImage()

  constructor(file: DatabaseFile, applied: AppliedPages) {
    this.file = file
    this.applied = applied
  }

  private get encoder(): PartEncoder {
    this.lazyEncoder ??= new PartEncoder()
    return this.lazyEncoder
  }

  get length(): number {
    return this.commits.length
  }

  /** The commit with several parts, if there is one. No other may be made before it is kept or undone. */
  get large(): PendingCommit | undefined {
    return this.newest !== undefined && this.newest.parts > 1 ? this.newest : undefined
  }

  /** Shows the applied state to a reader, once that is published. */
  get appliedHeader(): IndexHeader {
    return this.commits.first?.headerBefore ?? this.file.header
  }

  /** Whether the header shows the applied state, or one that may become it. */
  mayBecomeApplied(header: IndexHeader): boolean {
    return header === this.file.header || [...this.commits].some(({ headerBefore }) => headerBefore === header)
  }

  /** The size of the database after the newest commit. */
  get pageCount(): number {
    return this.newest?.pageCount ?? this.applied.pageCount
  }

  /** Called before each of the member's transactions. */
  noteBeginning(): void {
    this.copiedFrames = this.file.copiedFrames
  }

  /** Fills `into` with a page as the newest transaction has found it, until that is encoded. Throws if it is damaged. */
  readNewest(page: number, into: Uint8Array): Uint8Array {
    const { frame, hash } = this.versionOf(page)

    // A page can be in both files, and it is the copy that SQLite has read that matters.
    return this.applied.readChecked(page, frame > this.copiedFrames ? frame : 0, hash, into)
  }

  private versionOf(page: number): PageVersion {
    const { applied } = this
    return this.changed.get(page) ?? { frame: applied.frames.get(page) ?? 0, hash: applied.sums.hashOf(page) }
  }

  /** The pages that the commits have changed or removed. */
  *pages(): Generator<number> {
    for (const commit of this.commits) yield* commit.pages
  }

  /** Adds what SQLite has committed since the last call. Returns undefined if that is nothing, and `isNeeded` is false. */
  capture(changesSchema: boolean, isNeeded: boolean): PendingCommit | undefined {
    const { file, applied, newest } = this
    assert(this.large === undefined, 'no commit follows a large one')

    const headerBefore = file.header
    const written = file.followCommits()
    const isWhole = newest === undefined && !applied.isShared && (isNeeded || written.size > 0)
    if (written.size === 0 && !isWhole) return undefined

    const pageCountBefore = this.pageCount
    const pageCount = written.size === 0 ? pageCountBefore : file.pageCount
    const pages = changedPages(written, isWhole ? 0 : Math.min(pageCountBefore, pageCount), pageCountBefore, pageCount)

    const commit = {
      pages,
      frames: pages.map((page) => written.get(page) ?? 0),
      hashes: [],
      pageCount,
      sum: newest?.sum ?? applied.sums.sum,
      changesSchema: changesSchema || isWhole,
      headerBefore,
      pageCountBefore,
      isWhole,
      parts: pages.length <= smallPagesMax ? 1 : Math.ceil(pages.length / pagesPerPart),
    }
    this.commits.push(commit)
    this.newest = commit

    // The undo log gets the pages of a large commit only as its parts are encoded.
    if (commit.parts > 1 && written.size > 0) file.hideFromRecovery(headerBefore)
    return commit
  }

  /** Encodes a part of the newest commit. The first time, that must be done in order. A small commit is encoded once. */
  encode(position: number): Uint8Array {
    const commit = present(this.newest, 'a commit is pending')
    const start = position * pagesPerPart
    const end = commit.parts === 1 ? commit.pages.length : Math.min(start + pagesPerPart, commit.pages.length)
    assert(start <= commit.hashes.length, 'no part is skipped')

    const encodePages = (): void => {
      for (let at = start; at < end; at++) this.encodePage(commit, at)
    }
    if (end - start < pagesPerPart) encodePages()
    else this.file.readingAhead(encodePages)
    this.applied.flushPreservers()

    const { pageCount, changesSchema, parts } = commit
    const isLast = position === parts - 1
    if (isLast) {
      this.file.checkCommitted()
      this.file.showToRecovery()
    }

    const sum = isLast ? commit.sum : 0
    return this.encoder.finish({ pageCount, sum, changesSchema }, parts === 1)
  }

  private encodePage(commit: PendingCommit, at: number): void {
    const { file, applied, encoder } = this
    const page = commit.pages[at] as number
    const old = this.versionOf(page)
    const hasExisted = page <= commit.pageCountBefore

    // SQLite may have read a page that the disk has damaged. This finds that out before the damage is replicated.
    const before = hasExisted ? this.readNewest(page, this.before) : undefined
    applied.preserve(page, this.changed.has(page) ? undefined : before)

    let version: PageVersion = { frame: 0, hash: 0 }
    if (page > commit.pageCount) {
      encoder.addRemoved(page)
    } else {
      // A new page that SQLite has not written is one that it never uses, so its content does not matter.
      const frame = commit.frames[at] as number
      const after = frame > 0 ? file.readCommitted(frame) : (before ?? file.read(page, old.frame, this.unwritten))
      encoder.add(page, commit.isWhole ? undefined : before, after)
      version = { frame: frame || old.frame, hash: hashOfPage(page, after) }
    }

    const isFirstTime = at === commit.hashes.length
    if (!isFirstTime) return

    commit.hashes.push(version.hash)
    commit.sum = (commit.sum - (hasExisted ? old.hash : 0) + version.hash) >>> 0
    if (commit.parts === 1) this.changed.set(page, version)
  }

  /** Makes the oldest commit a part of the applied state. */
  keepOldest(): void {
    const commit = present(this.commits.shift(), 'a commit is pending')
    assert(commit.hashes.length === commit.pages.length, 'the log has all parts of a commit that it applies')

    this.applied.adopt(commit)
    if (this.commits.length === 0) this.clear()
  }

  /** Takes back all commits, with a new commit of the pages that they have replaced. Open reads keep their snapshots. */
  undoAll(): void {
    if (this.commits.length === 0) return

    this.applied.rewrite(this.pages())
    this.clear()
  }

  /** Takes back the newest commit, which has not been encoded. */
  undoNewest(): void {
    const { file, applied, changed } = this
    const commits = [...this.commits]
    const undone = present(commits.pop(), 'a commit is pending')
    if (commits.length === 0) return this.undoAll()

    file.beginFrames()
    for (const page of new Set([1, ...undone.pages])) {
      if (page > undone.pageCountBefore) continue

      const owner = commits.findLast(({ pages }) => changed.has(page) && pages.includes(page))
      if (owner === undefined) {
        changed.delete(page)
        applied.addFrameAgain(page)
      } else {
        this.addFrameAgain(owner, page)
      }
    }
    applied.flushPreservers()
    file.commitFrames(undone.pageCountBefore)
    this.keepOnly(commits)
  }

  /** Adds a page as `owner` has left it. SQLite uses the new frame from then on, so that is the one to check. */
  private addFrameAgain(owner: PendingCommit, page: number): void {
    const { frame: oldFrame, hash } = this.versionOf(page)
    const frame = this.file.addFrame(page, this.applied.readChecked(page, oldFrame, hash, this.before))

    this.changed.set(page, { frame, hash })
    owner.frames[owner.pages.indexOf(page)] = frame
  }

  /** Like `undoNewest`, but writes nothing. Another program that is reading the commit may get an error or wrong data. */
  eraseNewest(): void {
    const commits = [...this.commits]
    const erased = present(commits.pop(), 'a commit is pending')

    this.file.rewindTo(erased.headerBefore)
    this.keepOnly(commits)
  }

  private keepOnly(commits: readonly PendingCommit[]): void {
    this.commits = new Queue()
    for (const commit of commits) this.commits.push(commit)
    this.newest = commits.at(-1)
  }

  /** Forgets all commits. The WAL must no longer show them. */
  clear(): void {
    this.commits = new Queue()
    this.newest = undefined
    this.changed.clear()
  }
}

/** Returns in ascending order the written pages up to `keptCount`, and all pages from there to the larger size. */
function changedPages(
  written: ReadonlyMap<number, number>,
  keptCount: number,
  pageCountBefore: number,
  pageCount: number,
): number[] {
  const pages = [...written.keys()].filter((page) => page <= keptCount).toSorted((a, b) => a - b)
  for (let page = keptCount + 1; page <= Math.max(pageCountBefore, pageCount); page++) pages.push(page)
  return pages
}
