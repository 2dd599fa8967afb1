/**
 * A set of places, which are the positions of changes in the store's revision log. They must be added in ascending
 * order. There may be millions, so they are kept outside V8's heap. Most places are consecutive, so the set stores runs
 * of them: the places 3, 4, 5 and 9 are stored as the bounds 3, 6, 9, 10.
 */
export class PlaceRuns {
  /** The start and the exclusive end of each run. */
  private bounds = new Float64Array(64)
  /** The number of used slots in `bounds`. */
  private length = 0

  add(place: number): void {
    const extendsLastRun = this.length > 0 && this.bounds[this.length - 1] === place
    if (!extendsLastRun) this.beginRun(place)
    this.bounds[this.length - 1] = place + 1
  }

  /** Appends a run that starts at `place`. The caller sets its end. */
  private beginRun(place: number): void {
    if (this.length === this.bounds.length) {
      const larger = new Float64Array(2 * this.length)
      larger.set(this.bounds)
      this.bounds = larger
    }
    this.bounds[this.length] = place
    this.length += 2
  }

  *runs(): Generator<{ readonly start: number; readonly end: number }, void> {
    for (let at = 0; at < this.length; at += 2) yield { start: this.bounds[at] ?? 0, end: this.bounds[at + 1] ?? 0 }
  }
}
