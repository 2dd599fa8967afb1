import type { JSX } from 'preact'
import { useState } from 'preact/hooks'
import { Failed, type Api } from './api.ts'
import { capitalized } from './format.ts'

/** The login form. The member checks the password and the user's permissions. */
export function LogIn({ api, done }: { readonly api: Api; readonly done: () => Promise<void> }): JSX.Element {
  const [problem, setProblem] = useState('')
  const [name, setName] = useState('')
  const [password, setPassword] = useState('')
  const [isBusy, setBusy] = useState(false)

  const submit = async (event: SubmitEvent): Promise<void> => {
    event.preventDefault()
    setBusy(true)
    try {
      await api.logIn(name, password)
      await done()
    } catch (error) {
      if (!(error instanceof Failed)) throw error

      const isWrong = /authentication failed|user name is empty/.test(error.message)
      setProblem(isWrong ? 'The user name or password is wrong.' : `${capitalized(error.message)}.`)
    }
    setBusy(false)
  }

  return (
    <main class="log-in">
      <form onSubmit={(event) => void submit(event)}>
        <h1>Log in to see this cluster</h1>
        <label>
          User
          <input
            name="name"
            autocomplete="username"
            required
            autofocus
            value={name}
            onInput={(event) => setName(event.currentTarget.value)}
          />
        </label>
        <label>
          Password
          <input
            name="password"
            type="password"
            autocomplete="current-password"
            required
            value={password}
            onInput={(event) => setPassword(event.currentTarget.value)}
          />
        </label>
        <p role="alert">{problem}</p>
        <button type="submit" class="plain main" disabled={isBusy}>
          Log in
        </button>
      </form>
    </main>
  )
}
