/** The console's entry point. The base styles come first, so that those of components and views override them. */
import './ui/tokens.css';
import './ui/base.css';
import { render } from 'preact';
import { watchSession } from './session/session.ts';
import { App } from './shell/app.tsx';
import { applyTheme } from './shell/theme.ts';

applyTheme();
watchSession();
render(<App />, document.getElementById('app')!);
