/**
 * The result of one check of `synod doctor`. `problem` means that something does not work or will fail, `warning` that
 * it works less well or less safely than it should, and `unknown` that it cannot be determined from here.
 */
export interface Finding {
  /** The name of the check, such as `disk sync`. */
  readonly check: string
  readonly status: 'ok' | 'warning' | 'problem' | 'unknown'
  /** What the check has observed. */
  readonly found: string
  /** What to do about it. */
  readonly advice?: string
}

export function ok(check: string, found: string): Finding {
  return { check, status: 'ok', found }
}

export function unknown(check: string, found: string): Finding {
  return { check, status: 'unknown', found }
}

export function warning(check: string, found: string, advice: string): Finding {
  return { check, status: 'warning', found, advice }
}

export function problem(check: string, found: string, advice: string): Finding {
  return { check, status: 'problem', found, advice }
}
