// JavaMail HOST PORT USER PASSWORD plain|starttls|tls CA-FILE MAIL...
// A day of a program that uses JavaMail: see test_libraries.py for what a round is.
import com.sun.mail.imap.*;
import java.io.*;
import java.nio.file.*;
import java.security.KeyStore;
import java.security.cert.CertificateFactory;
import java.util.*;
import java.util.concurrent.*;
import javax.mail.*;
import javax.mail.event.*;
import javax.mail.internet.*;
import javax.mail.search.*;
import javax.net.ssl.*;

public class JavaMail {
	static String[] args;

	static void same(String what, Object got, Object wanted) {
		if (!got.equals(wanted))
			throw new AssertionError(what + ": got " + got + ", wanted " + wanted);
	}

	static SSLSocketFactory trust(String file) throws Exception {
		KeyStore keys = KeyStore.getInstance(KeyStore.getDefaultType());
		keys.load(null, null);
		try (InputStream in = new FileInputStream(file)) {
			keys.setCertificateEntry("ca",
				CertificateFactory.getInstance("X.509").generateCertificate(in));
		}
		TrustManagerFactory trust = TrustManagerFactory.getInstance("PKIX");
		trust.init(keys);
		SSLContext context = SSLContext.getInstance("TLS");
		context.init(null, trust.getTrustManagers(), null);
		return context.getSocketFactory();
	}

	static IMAPStore login(boolean compress) throws Exception {
		Properties p = new Properties();
		p.put("mail.imap.ssl.socketFactory", trust(args[5]));
		p.put("mail.imap.ssl.enable", args[4].equals("tls"));
		p.put("mail.imap.starttls.required", args[4].equals("starttls"));
		p.put("mail.imap.compress.enable", compress);
		p.put("mail.imap.timeout", "20000");
		if (System.getenv("DEBUG") != null)
			p.put("mail.debug", "true");
		IMAPStore s = (IMAPStore) Session.getInstance(p).getStore("imap");
		s.connect(args[0], Integer.parseInt(args[1]), args[2], args[3]);
		return s;
	}

	static byte[] bytes(Message m) throws Exception {
		ByteArrayOutputStream out = new ByteArrayOutputStream();
		m.writeTo(out);
		return out.toByteArray();
	}

	public static void main(String[] a) throws Exception {
		args = a;
		IMAPStore store = login(true);
		same("capability", store.hasCapability("UIDPLUS"), true);
		store.id(Map.of("name", "round"));
		Folder box = store.getFolder("Entwürfe/Heute");
		Folder out = store.getFolder("Out");
		same("create", box.create(Folder.HOLDS_MESSAGES) && out.create(Folder.HOLDS_MESSAGES), true);
		same("list", store.getDefaultFolder().list("*").length >= 3, true);
		box.setSubscribed(true);
		same("subscribed", store.getDefaultFolder().listSubscribed("*")[0].getFullName(),
			"Entwürfe/Heute");
		IMAPFolder in = (IMAPFolder) box;
		List<byte[]> mails = put(in);
		in.open(Folder.READ_WRITE);
		look(in, mails);
		change(in, (IMAPFolder) out, mails);
		idle(in, mails.get(0));
		resync(in, (IMAPFolder) out);
		out.renameTo(store.getFolder("Over"));
		same("delete", box.delete(true), true);
		store.close();
		System.out.println("round done");
	}

	static List<byte[]> put(IMAPFolder in) throws Exception {
		List<byte[]> mails = new ArrayList<>();
		List<Message> messages = new ArrayList<>();
		for (int i = 6; i < args.length; i++) {
			MimeMessage m = new MimeMessage(null, Files.newInputStream(Paths.get(args[i])));
			// JavaMail sends a bare CR as CRLF, and adds a missing end of the header.
			ByteArrayOutputStream sent = new ByteArrayOutputStream();
			m.writeTo(new com.sun.mail.util.CRLFOutputStream(sent));
			mails.add(sent.toByteArray());
			m.setFlag(i == 6 ? Flags.Flag.SEEN : Flags.Flag.FLAGGED, true);
			messages.add(m);
		}
		AppendUID[] uids = in.appendUIDMessages(messages.toArray(new Message[0]));
		for (int i = 0; i < uids.length; i++)
			same("appenduid", uids[i].uid, i + 1L);
		return mails;
	}

	static void look(IMAPFolder in, List<byte[]> mails) throws Exception {
		Message[] all = in.getMessages();
		FetchProfile fp = new FetchProfile();
		fp.add(FetchProfile.Item.ENVELOPE);
		fp.add(FetchProfile.Item.CONTENT_INFO);
		fp.add(FetchProfile.Item.FLAGS);
		fp.add(UIDFolder.FetchProfileItem.UID);
		in.fetch(all, fp);
		same("count", all.length, mails.size());
		for (int i = 0; i < all.length; i++) {
			IMAPMessage m = (IMAPMessage) all[i];
			m.setPeek(true);
			same("body " + i, Arrays.equals(bytes(m), mails.get(i)), true);
			same("size", m.getSize(), mails.get(i).length);
			m.getSubject();
			parts(m);
		}
		same("flagged", in.search(new FlagTerm(new Flags(Flags.Flag.FLAGGED), true)).length,
			mails.size() - 1);
		same("subject", in.search(new SubjectTerm("schön nirgends")).length, 0);
		same("seen", in.getUnreadMessageCount(), mails.size() - 1);
	}

	// Each part by its number, as the server sees it.
	static void parts(Part p) throws Exception {
		p.getContentType();
		if (p.isMimeType("multipart/*") && p.getContent() instanceof Multipart) {
			Multipart mp = (Multipart) p.getContent();
			for (int i = 0; i < mp.getCount(); i++)
				parts(mp.getBodyPart(i));
		} else {
			try (InputStream in = p.getInputStream()) {
				in.readAllBytes();
			} catch (IOException e) { // an encoding that nobody knows
			}
		}
	}

	static void change(IMAPFolder in, IMAPFolder out, List<byte[]> mails) throws Exception {
		in.setFlags(1, 2, new Flags("$Work"), true);
		same("keyword", in.search(new FlagTerm(new Flags("$Work"), true)).length, 2);
		same("copyuid", in.copyUIDMessages(in.getMessages(1, 2), out).length, 2);
		same("moveuid", in.moveUIDMessages(in.getMessages(3, 3), out).length, 1);
		in.setFlags(1, 1, new Flags(Flags.Flag.DELETED), true);
		same("expunged", in.expunge().length, 2); // JavaMail counts the moved one
		same("left", in.getMessageCount(), mails.size() - 2);
		same("out", out.getMessageCount(), 3);
	}

	static void idle(IMAPFolder in, byte[] mail) throws Exception {
		CountDownLatch pushed = new CountDownLatch(1);
		in.addMessageCountListener(new MessageCountAdapter() {
			@Override public void messagesAdded(MessageCountEvent e) {
				pushed.countDown();
			}
		});
		Thread t = new Thread(() -> {
			try {
				in.idle(true);
			} catch (MessagingException e) {
				throw new AssertionError(e);
			}
		});
		t.start();
		IMAPStore other = login(false);
		other.getFolder("Entwürfe/Heute").appendMessages(new Message[] {
			new MimeMessage(null, new ByteArrayInputStream(mail)) });
		same("pushed", pushed.await(20, TimeUnit.SECONDS), true);
		t.join();
		other.close();
	}

	static void resync(IMAPFolder in, IMAPFolder out) throws Exception {
		long validity = in.getUIDValidity(), modseq = in.getHighestModSeq();
		in.setFlags(1, 1, new Flags(Flags.Flag.ANSWERED), true);
		in.setFlags(in.getMessageCount(), in.getMessageCount(),
			new Flags(Flags.Flag.DELETED), true);
		in.close(true);
		List<MailEvent> events = in.open(Folder.READ_WRITE, new ResyncData(validity, modseq));
		boolean vanished = false, changed = false;
		for (MailEvent e : events) {
			vanished |= e instanceof MessageVanishedEvent;
			changed |= e instanceof MessageChangedEvent;
		}
		same("resync", vanished && changed, true);
		in.close(false);
	}
}
