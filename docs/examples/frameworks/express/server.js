import express from 'express';
import { messages } from './messages.js';

const app = express();
app.use('/messages', messages); // before body parsers, sessions, CSRF checks and redirects
app.use(express.json());
app.listen(Number(process.env.PORT ?? 3000), '127.0.0.1');
