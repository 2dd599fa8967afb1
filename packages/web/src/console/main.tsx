// The entry point of the web console, which each member serves at /console/.

import { render } from 'preact'
import { Api } from './api.ts'
import { App } from './app.tsx'

const holder = document.querySelector('#page')
if (holder !== null) render(<App api={new Api()} />, holder)
