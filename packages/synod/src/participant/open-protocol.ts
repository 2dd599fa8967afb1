/** The optional properties by which a protocol lets nodes join that are not among its founding members. */
export interface OpenProtocol {
  /**
   * Set this only if the protocol reads `nodes` each time it broadcasts, and never counts them. The host adds each
   * joiner to that array while it is connected.
   */
  readonly admitsJoiners?: boolean
  /**
   * Makes the node follow the others without signing blocks or votes on them. It is called before `start` on a joiner
   * whose disk is not registered, because such a node may have forgotten what it has signed.
   */
  abstain?(): void
}
