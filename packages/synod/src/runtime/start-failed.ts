import { recognizeInAllCopies, SynodError } from '../core/index.ts'

/**
 * Why a member could not start: its directory is `locked` by another process, the `directory` is unusable, or it cannot
 * listen on its `address`.
 */
export type StartFailedDetail =
  | { readonly code: 'locked'; readonly directory: string; readonly pid: number | undefined }
  | { readonly code: 'directory'; readonly directory: string }
  | { readonly code: 'address'; readonly host: string; readonly port: number }

/** Thrown when a member cannot use its data directory or its address. The message says how to fix the problem. */
export class StartFailed extends SynodError<StartFailedDetail> {
  static {
    recognizeInAllCopies(this, 'StartFailed')
  }

  override readonly name = 'StartFailed'
}
