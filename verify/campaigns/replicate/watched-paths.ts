import { PathCounts, type Path } from '../../../packages/synod/src/libsql/pages/sql/paths.ts'

/** Tells a campaign which path each statement takes, for its coverage goals. */
export class WatchedPaths extends PathCounts {
  private readonly taken: (path: Path) => void

  constructor(taken: (path: Path) => void) {
    super()
    this.taken = taken
  }

  override add(path: Path): void {
    super.add(path)
    this.taken(path)
  }
}
